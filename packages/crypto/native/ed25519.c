/* A table of multiples replaces all doublings, which are most of an ordinary verification. What is verified is public, so
   time may depend on it. Coordinates and scalars are blst's 256-bit numbers in Montgomery form. */
#include "ed25519.h"

#include <string.h>

#include "ed25519-adx.h"
#include "ed25519-ifma.h"
#include "vect.h"

/* All keys share the table of the base, so it may be larger than theirs. */
enum { KEY_BITS = ED25519_KEY_BITS, BASE_BITS = 8, DIGITS_MAX = 256 / KEY_BITS, MULTIPLES_MAX = 1 << (BASE_BITS - 1) };

/* A modulus, with what Montgomery arithmetic needs of it: R is 2^256. */
struct modulus {
  vec256 value;
  limb_t n0;   /* -1 / value, modulo a limb */
  vec256 one;  /* R */
  vec256 two;  /* R², which brings a number into Montgomery form */
};

/* Extended coordinates: x = X/Z, y = Y/Z, xy = T/Z. */
struct point {
  vec256 x, y, z, t;
};

/* A point with Z = 1, as an addition wants it. */
struct multiple {
  vec256 sum;        /* y + x */
  vec256 difference; /* y - x */
  vec256 product;    /* 2dxy */
};

static struct modulus field = {.value = {0xffffffffffffffed, 0xffffffffffffffff, 0xffffffffffffffff, 0x7fffffffffffffff}};
static struct modulus order = {.value = {0x5812631a5cf5d3ed, 0x14def9dea2f79cd6, 0, 0x1000000000000000}};
/* d of the curve, 2d, and a square root of -1. */
static vec256 curve_d, curve_2d, root;
#ifdef ADX_IS_BUILT
static bool has_adx;
#endif
static struct multiple base[256 / BASE_BITS * MULTIPLES_MAX];

static void multiply(vec256 result, const vec256 a, const vec256 b) {
  mul_mont_sparse_256(result, a, b, field.value, field.n0);
}

static void add(vec256 result, const vec256 a, const vec256 b) { add_mod_256(result, a, b, field.value); }

static void subtract(vec256 result, const vec256 a, const vec256 b) { sub_mod_256(result, a, b, field.value); }

static void load(vec256 result, const uint8_t bytes[32]) {
  for (size_t i = 0; i < 4; i += 1) {
    result[i] = 0;
    for (size_t k = 0; k < 8; k += 1) result[i] |= (limb_t)bytes[8 * i + k] << (8 * k);
  }
}

static bool same(const vec256 a, const vec256 b) { return memcmp(a, b, sizeof(vec256)) == 0; }

static bool below(const vec256 a, const vec256 b) {
  for (size_t i = 4; i-- > 0;) {
    if (a[i] != b[i]) return a[i] < b[i];
  }
  return false;
}

/* number^(2^bits - less). */
static void power(vec256 result, const vec256 number, unsigned bits, unsigned less) {
  vec256 start, exponent = {0 - (limb_t)less, ~(limb_t)0, ~(limb_t)0, ((limb_t)1 << (bits - 192)) - 1};
  memcpy(start, number, sizeof(start));
  memcpy(result, field.one, sizeof(vec256));
  for (unsigned i = bits; i-- > 0;) {
    multiply(result, result, result);
    if ((exponent[i / 64] >> (i % 64)) & 1) multiply(result, result, start);
  }
}

static void invert(vec256 result, const vec256 number) {
  static const vec256 twice = {0xffffffffffffffda, 0xffffffffffffffff, 0xffffffffffffffff, 0xffffffffffffffff};
  vec512 inverse;
  ct_inverse_mod_256(inverse, number, field.value, twice); /* Wants the modulus shifted to the left end, too. */
  redc_mont_256(result, inverse, field.value, field.n0);
  multiply(result, result, field.two);
}

static void small(vec256 result, limb_t value) {
  const vec256 number = {value};
  multiply(result, number, field.two);
}

/* Whatever Z is, and also for equal points: the formulas are complete on this curve. */
static void add_scaled(struct point *sum, const struct point *a, const vec256 two_z, const struct multiple *b) {
  vec256 low, high, cross, e, f, g, h;
  subtract(low, a->y, a->x);
  multiply(low, low, b->difference);
  add(high, a->y, a->x);
  multiply(high, high, b->sum);
  multiply(cross, a->t, b->product);
  subtract(e, high, low);
  subtract(f, two_z, cross);
  add(g, two_z, cross);
  add(h, high, low);
  multiply(sum->x, e, f);
  multiply(sum->y, g, h);
  multiply(sum->t, e, h);
  multiply(sum->z, f, g);
}

static void add_multiple(struct point *sum, const struct multiple *b) {
  vec256 two_z;
  add(two_z, sum->z, sum->z);
  add_scaled(sum, sum, two_z, b);
}

static void add_points(struct point *sum, const struct point *a, const struct point *b) {
  struct multiple scaled;
  vec256 two_z;
  add(scaled.sum, b->y, b->x);
  subtract(scaled.difference, b->y, b->x);
  multiply(scaled.product, b->t, curve_2d);
  multiply(two_z, a->z, b->z);
  add(two_z, two_z, two_z);
  add_scaled(sum, a, two_z, &scaled);
}

static void normalise(struct multiple *result, const struct point *point, const vec256 inverse) {
  vec256 x, y;
  multiply(x, point->x, inverse);
  multiply(y, point->y, inverse);
  add(result->sum, y, x);
  subtract(result->difference, y, x);
  multiply(result->product, x, y);
  multiply(result->product, result->product, curve_2d);
}

/* All multiples, with one inversion for each digit. */
static void fill(struct multiple *table, const struct point *point, unsigned bits) {
  struct point row[MULTIPLES_MAX];
  vec256 before[MULTIPLES_MAX], inverse, single;
  const size_t multiples = (size_t)1 << (bits - 1);
  row[0] = *point;
  for (size_t i = 0; i < 256 / bits; i += 1, table += multiples) {
    memcpy(before[0], row[0].z, sizeof(vec256));
    for (size_t k = 1; k < multiples; k += 1) {
      add_points(&row[k], &row[k - 1], &row[0]);
      multiply(before[k], before[k - 1], row[k].z);
    }
    invert(inverse, before[multiples - 1]);
    for (size_t k = multiples; k-- > 0;) {
      if (k == 0) memcpy(single, inverse, sizeof(single));
      else multiply(single, inverse, before[k - 1]);
      multiply(inverse, inverse, row[k].z);
      normalise(&table[k], &row[k], single);
    }
    add_points(&row[0], &row[multiples - 1], &row[multiples - 1]);
  }
}

/* RFC 8032, 5.1.3, for bytes whose y is below the modulus. */
static bool decode(struct point *point, const uint8_t bytes[ED25519_KEY_BYTES]) {
  vec256 square, u, v, check, number;
  load(number, bytes);
  number[3] &= ~((limb_t)1 << 63);
  multiply(point->y, number, field.two);
  multiply(square, point->y, point->y);
  subtract(u, square, field.one);
  multiply(v, square, curve_d);
  add(v, v, field.one);
  /* x = u·v³·(u·v⁷)^((p-5)/8), and the exponent is 2^252 - 3. */
  vec256 v3, v7;
  multiply(v3, v, v);
  multiply(v3, v3, v);
  multiply(v7, v3, v3);
  multiply(v7, v7, v);
  multiply(v7, v7, u);
  power(point->x, v7, 252, 3);
  multiply(point->x, point->x, v3);
  multiply(point->x, point->x, u);
  multiply(check, point->x, point->x);
  multiply(check, check, v);
  if (!same(check, u)) {
    const vec256 zero = {0};
    subtract(u, zero, u);
    if (!same(check, u)) return false;
    multiply(point->x, point->x, root);
  }
  from_mont_256(number, point->x, field.value, field.n0);
  if ((number[0] & 1) != bytes[31] >> 7) {
    const vec256 zero = {0};
    subtract(point->x, zero, point->x);
  }
  memcpy(point->z, field.one, sizeof(vec256));
  multiply(point->t, point->x, point->y);
  return true;
}

static void prepare_modulus(struct modulus *modulus) {
  limb_t inverse = 1;
  for (int i = 0; i < 6; i += 1) inverse *= 2 - modulus->value[0] * inverse;
  modulus->n0 = 0 - inverse;
  vec256 number = {1};
  for (int i = 1; i <= 512; i += 1) {
    add_mod_256(number, number, number, modulus->value);
    if (i == 256) memcpy(modulus->one, number, sizeof(number));
  }
  memcpy(modulus->two, number, sizeof(number));
}

/* The constants follow from their definitions in RFC 8032, 5.1. */
void ed25519_start(void) {
  uint8_t bytes[ED25519_KEY_BYTES];
  const vec256 zero = {0};
  struct point point;
  vec256 number;
#ifdef ADX_IS_BUILT
  has_adx = adx_is_available();
#endif
  prepare_modulus(&field);
  prepare_modulus(&order);
  small(number, 121666);
  invert(curve_d, number);
  small(number, 121665);
  multiply(curve_d, curve_d, number);
  subtract(curve_d, zero, curve_d);
  add(curve_2d, curve_d, curve_d);
  small(number, 2);
  power(root, number, 253, 5); /* 2^((p-1)/4) */
  memset(bytes, 0x66, sizeof(bytes));
  bytes[0] = 0x58; /* y = 4/5 */
  decode(&point, bytes);
  fill(base, &point, BASE_BITS);
}

bool ed25519_prepare(uint8_t table[ED25519_TABLE_BYTES], const uint8_t key[ED25519_KEY_BYTES]) {
  struct point point;
  const vec256 zero = {0};
  if (!decode(&point, key)) return false;
  subtract(point.x, zero, point.x);
  subtract(point.t, zero, point.t);
  fill((struct multiple *)table, &point, KEY_BITS);
  return true;
}

/* Digits from -2^(bits-1) to 2^(bits-1) - 1, the lowest first. */
static void recode(int8_t digits[DIGITS_MAX], const vec256 scalar, unsigned bits) {
  const int half = 1 << (bits - 1);
  int carry = 0;
  for (size_t i = 0; i < 256 / bits; i += 1) {
    const int digit = (int)((scalar[i * bits / 64] >> (i * bits % 64)) & (2 * half - 1)) + carry;
    carry = digit >= half;
    digits[i] = (int8_t)(digit - 2 * half * carry);
  }
}

static const struct multiple *find(const struct multiple *table, size_t i, int digit, unsigned bits) {
  return &table[(i << (bits - 1)) + (size_t)(digit < 0 ? -digit : digit) - 1];
}

static void add_product(struct point *sum, const struct multiple *table, const int8_t digits[DIGITS_MAX], unsigned bits) {
  const vec256 zero = {0};
  for (size_t i = 0; i < 256 / bits; i += 1) {
    if (digits[i] == 0) continue;
    const struct multiple *positive = find(table, i, digits[i], bits);
    if (digits[i] > 0) {
      add_multiple(sum, positive);
      continue;
    }
    struct multiple negative;
    memcpy(negative.sum, positive->difference, sizeof(vec256));
    memcpy(negative.difference, positive->sum, sizeof(vec256));
    subtract(negative.product, zero, positive->product);
    add_multiple(sum, &negative);
  }
}

#ifdef ADX_IS_BUILT
/* Like add_product, without Montgomery's form. A multiple in that form is the same point with Z = 38, and the sum may have any scale. */
static void add_product_adx(struct point *sum, const struct multiple *table, const int8_t digits[DIGITS_MAX], unsigned bits) {
  for (size_t i = 0; i < 256 / bits; i += 1) {
    if (digits[i] == 0) continue;
    const struct multiple *b = find(table, i, digits[i], bits);
    const bool negative = digits[i] < 0;
    vec256 low, high, cross, two_z, e, h, sides[2];
    adx_subtract(low, sum->y, sum->x);
    adx_add(high, sum->y, sum->x);
    adx_multiply(cross, sum->t, b->product);
    adx_multiply(low, low, negative ? b->sum : b->difference);
    adx_multiply(high, high, negative ? b->difference : b->sum);
    adx_scale(two_z, sum->z, 2 * 38);
    adx_subtract(sides[negative], two_z, cross);
    adx_add(sides[!negative], two_z, cross);
    adx_subtract(e, high, low);
    adx_add(h, high, low);
    adx_multiply(sum->x, e, sides[0]);
    adx_multiply(sum->y, sides[1], h);
    adx_multiply(sum->t, e, h);
    adx_multiply(sum->z, sides[0], sides[1]);
  }
}
#endif

#ifdef IFMA_IS_BUILT
_Static_assert(256 / BASE_BITS + 256 / KEY_BITS == IFMA_ROWS * IFMA_LANES, "a term for each digit");

/* Notes what add_product would add, as the terms from `first` on. */
static void note_product(struct ifma_terms *terms, size_t first, const struct multiple *table, const int8_t digits[DIGITS_MAX],
                         unsigned bits) {
  const struct multiple neutral = {.sum = {field.one[0]}, .difference = {field.one[0]}}; /* R is 38. */
  for (size_t i = 0; i < 256 / bits; i += 1) {
    const size_t row = (first + i) / IFMA_LANES, lane = (first + i) % IFMA_LANES;
    const struct multiple *term = digits[i] == 0 ? &neutral : find(table, i, digits[i], bits);
    terms->negative[row] |= (digits[i] < 0) << lane;
    for (size_t word = 0; word < 4; word += 1) {
      terms->words[row][word][lane] = term->sum[word];
      terms->words[row][4 + word][lane] = term->difference[word];
      terms->words[row][8 + word][lane] = term->product[word];
    }
  }
}
#endif

/* X, Y and Z of one multiple of the base plus one of the key. */
static void add_products(struct point *sum, const int8_t base_digits[DIGITS_MAX], const struct multiple *of_key,
                         const int8_t key_digits[DIGITS_MAX], bool may_vectorise) {
#ifdef IFMA_IS_BUILT
  if (may_vectorise && ifma_is_available()) {
    struct ifma_terms terms;
    uint64_t result[3][4], two_d[4];
    memset(terms.negative, 0, sizeof(terms.negative));
    memcpy(two_d, curve_2d, sizeof(two_d));
    note_product(&terms, 0, base, base_digits, BASE_BITS);
    note_product(&terms, 256 / BASE_BITS, of_key, key_digits, KEY_BITS);
    ifma_sum(result, &terms, two_d);
    limb_t *const coordinates[3] = {sum->x, sum->y, sum->z};
    for (size_t i = 0; i < 3; i += 1) {
      memcpy(coordinates[i], result[i], sizeof(vec256));
      multiply(coordinates[i], coordinates[i], field.one); /* Brings it below p. */
    }
    return;
  }
#endif
  (void)may_vectorise;
  memset(sum, 0, sizeof(*sum));
  memcpy(sum->y, field.one, sizeof(vec256));
  memcpy(sum->z, field.one, sizeof(vec256));
#ifdef ADX_IS_BUILT
  if (may_vectorise && has_adx) {
    add_product_adx(sum, base, base_digits, BASE_BITS);
    add_product_adx(sum, of_key, key_digits, KEY_BITS);
    limb_t *const coordinates[3] = {sum->x, sum->y, sum->z};
    for (size_t i = 0; i < 3; i += 1) multiply(coordinates[i], coordinates[i], field.one); /* Brings it below p. */
    return;
  }
#endif
  add_product(sum, base, base_digits, BASE_BITS);
  add_product(sum, of_key, key_digits, KEY_BITS);
}

/* With many keys in turns, their tables are in no cache: what is needed comes while other things are computed. */
static void fetch(const struct multiple *table, const int8_t digits[DIGITS_MAX], unsigned bits) {
#ifdef __GNUC__
  for (size_t i = 0; i < 256 / bits; i += 1) {
    if (digits[i] == 0) continue;
    const uint8_t *bytes = (const uint8_t *)find(table, i, digits[i], bits);
    __builtin_prefetch(bytes);
    __builtin_prefetch(bytes + sizeof(struct multiple) - 1);
  }
#else
  (void)table, (void)digits, (void)bits;
#endif
}

/* 512 bits modulo the order: high·2^256 + low. */
static void reduce(vec256 result, const uint8_t hash[ED25519_HASH_BYTES]) {
  vec256 low, high;
  load(low, hash);
  load(high, hash + 32);
  mul_mont_sparse_256(low, low, order.one, order.value, order.n0);
  mul_mont_sparse_256(high, high, order.two, order.value, order.n0);
  add_mod_256(result, low, high, order.value);
}

bool ed25519_verify(const uint8_t table[ED25519_TABLE_BYTES], const uint8_t hash[ED25519_HASH_BYTES],
                    const uint8_t signature[ED25519_SIGNATURE_BYTES], bool may_vectorise) {
  const struct multiple *of_key = (const struct multiple *)table;
  int8_t base_digits[DIGITS_MAX], key_digits[DIGITS_MAX];
  struct point sum;
  vec256 scalar, inverse, x, y, expected;
  load(scalar, signature + 32);
  if (!below(scalar, order.value)) return false;
  recode(base_digits, scalar, BASE_BITS);
  fetch(base, base_digits, BASE_BITS);
  reduce(scalar, hash);
  recode(key_digits, scalar, KEY_BITS);
  fetch(of_key, key_digits, KEY_BITS);
  add_products(&sum, base_digits, of_key, key_digits, may_vectorise);
  invert(inverse, sum.z);
  multiply(x, sum.x, inverse);
  multiply(y, sum.y, inverse);
  from_mont_256(x, x, field.value, field.n0);
  from_mont_256(y, y, field.value, field.n0);
  y[3] |= x[0] << 63;
  load(expected, signature);
  return same(y, expected);
}
