/* Sums of points of Ed25519's curve, eight additions at a time, on processors with AVX-512 IFMA. For public data only. */
#ifndef DESTINY_ED25519_IFMA_H
#define DESTINY_ED25519_IFMA_H

#include <stdbool.h>
#include <stdint.h>

#if defined(__x86_64__) && (defined(__clang__) || __GNUC__ >= 8) && !defined(_WIN32)
#define IFMA_IS_BUILT

enum { IFMA_LANES = 8, IFMA_ROWS = 13, IFMA_COMB_ROWS = 8, IFMA_WORDS = 12 };

/* Points to be added, a column for each lane. A point is y + x, y - x and 2dxy: each times 2^256, below p, in four words. */
struct ifma_terms {
  uint64_t words[IFMA_ROWS][IFMA_WORDS][IFMA_LANES];
  /* A bit for each lane whose point is subtracted. */
  uint8_t negative[IFMA_ROWS];
};

/* Whether this processor has the instructions. */
bool ifma_is_available(void);

/* X, Y and Z of the sum, each below 2^256 and not always below p. The sum is doubled between the first IFMA_COMB_ROWS rows.
   `curve_2d` is 2d times 2^256. */
void ifma_sum(uint64_t result[3][4], const struct ifma_terms *terms, const uint64_t curve_2d[4]);

#endif
#endif
