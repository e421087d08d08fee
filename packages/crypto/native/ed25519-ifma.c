#include "ed25519-ifma.h"

#ifdef IFMA_IS_BUILT

#include <immintrin.h>
#include <stddef.h>

#define TARGET __attribute__((target("avx512f,avx512ifma")))
#define INLINE static inline __attribute__((always_inline)) TARGET
#define UNROLLED _Pragma("GCC unroll 10")

typedef uint64_t lanes __attribute__((vector_size(64), aligned(8), may_alias));

static const uint64_t LIMB_MASK = (UINT64_C(1) << 51) - 1;
/* 2^256 modulo p = 2^255 - 19: the factor that all given numbers have. */
enum { FACTOR = 38 };

/* Eight numbers modulo p, as five limbs of 51 bits, the lowest first. Every function returns limbs below 2^51 + 2^18: the instructions
   multiply 52 bits. */
typedef struct {
  lanes limb[5];
} numbers;

/* Extended coordinates: x = X/Z, y = Y/Z, xy = T/Z. */
struct points {
  numbers x, y, z, t;
};

/* What an addition needs of its second point. A factor that all four have changes nothing. */
struct addends {
  numbers sum, difference, product; /* Y + X, Y - X, 2dT */
  numbers two_z;                    /* times the first point's Z */
};

INLINE lanes times19(lanes a) { return a + (a << 1) + (a << 4); }

/* Takes any limbs. 2^255 is 19. */
INLINE numbers carry(numbers a) {
  numbers result;
  result.limb[0] = (a.limb[0] & LIMB_MASK) + times19(a.limb[4] >> 51);
  UNROLLED for (size_t i = 1; i < 5; i += 1) result.limb[i] = (a.limb[i] & LIMB_MASK) + (a.limb[i - 1] >> 51);
  return result;
}

INLINE numbers add(numbers a, numbers b) {
  UNROLLED for (size_t i = 0; i < 5; i += 1) a.limb[i] += b.limb[i];
  return carry(a);
}

/* Adds 2p, so that no limb becomes negative. */
INLINE numbers subtract(numbers a, numbers b) {
  UNROLLED for (size_t i = 0; i < 5; i += 1) a.limb[i] += 2 * (i == 0 ? LIMB_MASK - 18 : LIMB_MASK) - b.limb[i];
  return carry(a);
}

/* For a factor below 2^12. */
INLINE numbers scale(numbers a, uint64_t factor) {
  UNROLLED for (size_t i = 0; i < 5; i += 1) a.limb[i] *= factor;
  return carry(a);
}

/* The high half of a product begins at bit 52, so it counts twice in the next column. A column is below 15 · 2^52. */
INLINE numbers multiply(numbers a, numbers b) {
  __m512i low[10], high[10];
  numbers result;
  UNROLLED for (size_t i = 0; i < 10; i += 1) low[i] = high[i] = _mm512_setzero_si512();
  UNROLLED for (size_t i = 0; i < 5; i += 1) {
    UNROLLED for (size_t k = 0; k < 5; k += 1) {
      low[i + k] = _mm512_madd52lo_epu64(low[i + k], (__m512i)a.limb[i], (__m512i)b.limb[k]);
      high[i + k + 1] = _mm512_madd52hi_epu64(high[i + k + 1], (__m512i)a.limb[i], (__m512i)b.limb[k]);
    }
  }
  UNROLLED for (size_t i = 0; i < 5; i += 1) {
    result.limb[i] = (lanes)low[i] + ((lanes)high[i] << 1) + times19((lanes)low[i + 5] + ((lanes)high[i + 5] << 1));
  }
  return carry(result);
}

/* `b` in the lanes of the mask, else `a`. */
INLINE numbers choose(uint8_t mask, numbers a, numbers b) {
  UNROLLED for (size_t i = 0; i < 5; i += 1) {
    a.limb[i] = (lanes)_mm512_mask_blend_epi64(mask, (__m512i)a.limb[i], (__m512i)b.limb[i]);
  }
  return a;
}

/* Each lane gets the number of the lane whose index differs in this bit. */
INLINE numbers exchange(numbers a, uint64_t bit) {
  const __m512i from = (__m512i)((lanes){0, 1, 2, 3, 4, 5, 6, 7} ^ bit);
  UNROLLED for (size_t i = 0; i < 5; i += 1) a.limb[i] = (lanes)_mm512_permutexvar_epi64(from, (__m512i)a.limb[i]);
  return a;
}

/* From four words, below 2^255. */
INLINE numbers load(const lanes words[4]) {
  numbers a;
  a.limb[0] = words[0] & LIMB_MASK;
  UNROLLED for (size_t i = 1; i < 4; i += 1) a.limb[i] = (words[i - 1] >> (64 - 13 * i) | words[i] << (13 * i)) & LIMB_MASK;
  a.limb[4] = words[3] >> 12;
  return a;
}

/* The first lane as four words. */
INLINE void store(uint64_t words[4], numbers a) {
  unsigned __int128 rest = a.limb[0][0];
  for (size_t i = 0; i < 4; i += 1) {
    rest += (unsigned __int128)a.limb[i + 1][0] << (51 - 13 * i);
    words[i] = (uint64_t)rest;
    rest >>= 64;
  }
}

/* RFC 8032, 5.1.4. The formulas are complete: they hold for equal points and for the neutral one. */
static TARGET __attribute__((noinline)) void add_points(struct points *a, const struct addends *b, uint8_t negative) {
  const numbers low = multiply(subtract(a->y, a->x), choose(negative, b->difference, b->sum));
  const numbers high = multiply(add(a->y, a->x), choose(negative, b->sum, b->difference));
  const numbers cross = multiply(a->t, b->product);
  const numbers less = subtract(b->two_z, cross), more = add(b->two_z, cross);
  const numbers e = subtract(high, low), f = choose(negative, less, more), g = choose(negative, more, less), h = add(high, low);
  a->x = multiply(e, f);
  a->y = multiply(g, h);
  a->t = multiply(e, h);
  a->z = multiply(f, g);
}

static TARGET __attribute__((noinline)) void double_points(struct points *a) {
  const numbers xx = multiply(a->x, a->x), yy = multiply(a->y, a->y), both = add(a->x, a->y);
  const numbers h = add(xx, yy), e = subtract(h, multiply(both, both));
  const numbers g = subtract(xx, yy), f = add(scale(multiply(a->z, a->z), 2), g);
  a->x = multiply(e, f);
  a->y = multiply(g, h);
  a->t = multiply(e, h);
  a->z = multiply(f, g);
}

/* Adds to each lane the one whose index differs in this bit. */
INLINE void add_lanes(struct points *sum, numbers curve_2d, uint64_t bit) {
  const struct addends other = {
      .sum = exchange(scale(add(sum->y, sum->x), FACTOR), bit),
      .difference = exchange(scale(subtract(sum->y, sum->x), FACTOR), bit),
      .product = exchange(multiply(sum->t, curve_2d), bit),
      .two_z = scale(multiply(sum->z, exchange(sum->z, bit)), 2 * FACTOR),
  };
  add_points(sum, &other, 0);
}

bool ifma_is_available(void) { return __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512ifma"); }

TARGET void ifma_sum(uint64_t result[3][4], const struct ifma_terms *terms, const uint64_t curve_2d[4]) {
  const lanes none = {0};
  const lanes curve[4] = {none + curve_2d[0], none + curve_2d[1], none + curve_2d[2], none + curve_2d[3]};
  struct points sum = {.y = {{none + 1}}, .z = {{none + 1}}};
  for (size_t row = 0; row < IFMA_ROWS; row += 1) {
    if (row > 0 && row < IFMA_COMB_ROWS) double_points(&sum);
    const lanes *words = (const lanes *)terms->words[row];
    const struct addends next = {load(words), load(words + 4), load(words + 8), scale(sum.z, 2 * FACTOR)};
    add_points(&sum, &next, terms->negative[row]);
  }
  for (uint64_t bit = 1; bit < IFMA_LANES; bit *= 2) add_lanes(&sum, load(curve), bit);
  store(result[0], sum.x);
  store(result[1], sum.y);
  store(result[2], sum.z);
}

#endif
