/* Arithmetic modulo p = 2^255 - 19 for processors with BMI2 and ADX. For public data only. A number has four words and may exceed p.
   2^256 is 38 modulo p, so a product needs 20 multiplications of words, where Montgomery's method needs 36. */
#ifndef DESTINY_ED25519_ADX_H
#define DESTINY_ED25519_ADX_H

#if defined(__x86_64__) && defined(__GNUC__) && defined(__OPTIMIZE__) && !defined(_WIN32)
#define ADX_IS_BUILT

#include <cpuid.h>
#include <stdbool.h>

#include "vect.h"

static inline bool adx_is_available(void) {
  unsigned a, b, c, d;
  return __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_BMI2) && (b & bit_ADX);
}

/* Adds rdx times `word` to two neighbouring words, with one chain of carries for each. */
#define ADX_STEP(word, low, high) "mulx " word ", %[lo], %[hi]; adcx %[lo], %[" #low "]; adox %[hi], %[" #high "];"

/* Adds one word of a, times b, to four words, and begins a fifth. */
#define ADX_ROW(offset, w0, w1, w2, w3, w4)                                                                     \
  "mov " #offset "(%[a]), %%rdx; xor %[" #w4 "], %[" #w4 "];" ADX_STEP("(%[b])", w0, w1) ADX_STEP("8(%[b])", w1, w2) \
      ADX_STEP("16(%[b])", w2, w3) ADX_STEP("24(%[b])", w3, w4) "adc $0, %[" #w4 "];"

/* Adds or subtracts a small `lo`. If that wraps around, the lowest word has room for a correction by 38. */
#define ADX_FOLD(first, next) \
  #first " %[lo], %[t0];" #next " $0, %[t1];" #next " $0, %[t2];" #next " $0, %[t3];" ADX_CARRY #first " %[lo], %[t0];"

/* Sets `lo` to 38 if there is a carry or a borrow, and to 0 otherwise. */
#define ADX_CARRY "sbb %[lo], %[lo]; and $38, %[lo];"

static inline void adx_multiply(vec256 result, const vec256 a, const vec256 b) {
  limb_t t0, t1, t2, t3, t4, t5, t6, t7, lo, hi;
  __asm__("mov (%[a]), %%rdx; mulx (%[b]), %[t0], %[t1];"
          "mulx 8(%[b]), %[lo], %[t2]; add %[lo], %[t1];"
          "mulx 16(%[b]), %[lo], %[t3]; adc %[lo], %[t2];"
          "mulx 24(%[b]), %[lo], %[t4]; adc %[lo], %[t3]; adc $0, %[t4];"
          ADX_ROW(8, t1, t2, t3, t4, t5) ADX_ROW(16, t2, t3, t4, t5, t6) ADX_ROW(24, t3, t4, t5, t6, t7)
          "mov $38, %%edx; xor %[lo], %[lo];"
          ADX_STEP("%[t4]", t0, t1) ADX_STEP("%[t5]", t1, t2) ADX_STEP("%[t6]", t2, t3)
          "mov $0, %[t4];" ADX_STEP("%[t7]", t3, t4) "adc $0, %[t4];"
          "imul $38, %[t4], %[lo];" ADX_FOLD(add, adc)
          : [t0] "=&r"(t0), [t1] "=&r"(t1), [t2] "=&r"(t2), [t3] "=&r"(t3), [t4] "=&r"(t4), [t5] "=&r"(t5), [t6] "=&r"(t6),
            [t7] "=&r"(t7), [lo] "=&r"(lo), [hi] "=&r"(hi)
          : [a] "r"(a), [b] "r"(b)
          : "rdx", "cc", "memory");
  result[0] = t0, result[1] = t1, result[2] = t2, result[3] = t3;
}

#define ADX_COMBINE(name, first, next)                                                                                   \
  static inline void name(vec256 result, const vec256 a, const vec256 b) {                                               \
    limb_t t0 = a[0], t1 = a[1], t2 = a[2], t3 = a[3], lo;                                                               \
    __asm__(#first " %[b0], %[t0];" #next " %[b1], %[t1];" #next " %[b2], %[t2];" #next " %[b3], %[t3];" ADX_CARRY       \
            ADX_FOLD(first, next)                                                                                        \
            : [t0] "+&r"(t0), [t1] "+&r"(t1), [t2] "+&r"(t2), [t3] "+&r"(t3), [lo] "=&r"(lo)                             \
            : [b0] "rm"(b[0]), [b1] "rm"(b[1]), [b2] "rm"(b[2]), [b3] "rm"(b[3])                                         \
            : "cc");                                                                                                     \
    result[0] = t0, result[1] = t1, result[2] = t2, result[3] = t3;                                                      \
  }

ADX_COMBINE(adx_add, add, adc)
ADX_COMBINE(adx_subtract, sub, sbb)

/* `factor` must be below 2^32. */
static inline void adx_scale(vec256 result, const vec256 a, limb_t factor) {
  limb_t t0, t1, t2, t3, lo, hi;
  __asm__("mulx (%[a]), %[t0], %[t1]; mulx 8(%[a]), %[lo], %[t2]; add %[lo], %[t1];"
          "mulx 16(%[a]), %[lo], %[t3]; adc %[lo], %[t2];"
          "mulx 24(%[a]), %[lo], %[hi]; adc %[lo], %[t3]; adc $0, %[hi];"
          "imul $38, %[hi], %[lo];" ADX_FOLD(add, adc)
          : [t0] "=&r"(t0), [t1] "=&r"(t1), [t2] "=&r"(t2), [t3] "=&r"(t3), [lo] "=&r"(lo), [hi] "=&r"(hi)
          : [a] "r"(a), "d"(factor)
          : "cc", "memory");
  result[0] = t0, result[1] = t1, result[2] = t2, result[3] = t3;
}

#endif
#endif
