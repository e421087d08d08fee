/* A table of multiples replaces all but seven doublings, which are most of an ordinary verification. What is verified is
   public, so time may depend on it. Coordinates and scalars are blst's 256-bit numbers in Montgomery form. */
#include "ed25519.h"

#include <string.h>

#include "ed25519-adx.h"
#include "ed25519-ifma.h"
#include "vect.h"

/* All keys share the table of the base, so it may be large: it has the multiples 1 to 128 for each byte of a scalar. */
enum { SCALAR_BYTES = 32, BASE_MULTIPLES = 128 };

/* A key's table has signed combs (Hamburg, "Fast and compact elliptic-curve cryptography", 3.3). An odd scalar is written with a
   digit of 1 or -1 for each bit. A comb takes the same bit of four successive bytes, its teeth, and has a multiple for each
   choice of their signs in which the last is positive. The key itself follows the combs, and corrects an even scalar. */
enum { TEETH = 4, COMBS = SCALAR_BYTES / TEETH, COMB_MULTIPLES = 1 << (TEETH - 1), KEY_MULTIPLES = COMBS * COMB_MULTIPLES + 1 };

/* A verification adds rows of a term for each comb: a row for each bit of a byte, with a doubling between them, then the
   correction, and then the multiples of the base. */
enum { COMB_ROWS = 8, CORRECTION_ROW = COMB_ROWS, BASE_ROW = CORRECTION_ROW + 1, ROWS = BASE_ROW + SCALAR_BYTES / COMBS };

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

_Static_assert(KEY_MULTIPLES * sizeof(struct multiple) == ED25519_TABLE_BYTES, "the size of a key's table");

/* A point to add or to subtract; none if `multiple` is NULL. */
struct term {
  const struct multiple *multiple;
  bool negative;
};

struct terms {
  struct term rows[ROWS][COMBS];
};

static struct modulus field = {.value = {0xffffffffffffffed, 0xffffffffffffffff, 0xffffffffffffffff, 0x7fffffffffffffff}};
static struct modulus order = {.value = {0x5812631a5cf5d3ed, 0x14def9dea2f79cd6, 0, 0x1000000000000000}};
/* d of the curve, 2d, and a square root of -1. */
static vec256 curve_d, curve_2d, root;
#ifdef ADX_IS_BUILT
static bool has_adx;
#endif
static struct multiple base[SCALAR_BYTES][BASE_MULTIPLES];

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

/* RFC 8032, 5.1.4. */
static void double_point(struct point *point) {
  vec256 xx, yy, e, f, g, h;
  multiply(xx, point->x, point->x);
  multiply(yy, point->y, point->y);
  add(e, point->x, point->y);
  multiply(e, e, e);
  multiply(f, point->z, point->z);
  add(h, xx, yy);
  subtract(e, h, e);
  subtract(g, xx, yy);
  add(f, f, f);
  add(f, f, g);
  multiply(point->x, e, f);
  multiply(point->y, g, h);
  multiply(point->t, e, h);
  multiply(point->z, f, g);
}

static void negate(struct point *point) {
  const vec256 zero = {0};
  subtract(point->x, zero, point->x);
  subtract(point->t, zero, point->t);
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

/* With one inversion for all points, of which there may be as many as the base has for one byte. */
static void normalise_all(struct multiple *table, const struct point *points, size_t count) {
  vec256 before[BASE_MULTIPLES], inverse, single;
  memcpy(before[0], points[0].z, sizeof(vec256));
  for (size_t k = 1; k < count; k += 1) multiply(before[k], before[k - 1], points[k].z);
  invert(inverse, before[count - 1]);
  for (size_t k = count - 1; k > 0; k -= 1) {
    multiply(single, inverse, before[k - 1]);
    multiply(inverse, inverse, points[k].z);
    normalise(&table[k], &points[k], single);
  }
  normalise(&table[0], &points[0], inverse);
}

static void fill_base(const struct point *point) {
  struct point row[BASE_MULTIPLES];
  row[0] = *point;
  for (size_t i = 0; i < SCALAR_BYTES; i += 1) {
    for (size_t k = 1; k < BASE_MULTIPLES; k += 1) add_points(&row[k], &row[k - 1], &row[0]);
    normalise_all(base[i], row, BASE_MULTIPLES);
    row[0] = row[BASE_MULTIPLES - 1];
    double_point(&row[0]);
  }
}

/* Bit j of a multiple's index says that tooth j is positive. `point` is the first tooth, and becomes that of the next comb. */
static void fill_comb(struct point comb[COMB_MULTIPLES], struct point *point) {
  struct point teeth[TEETH];
  for (size_t j = 0; j < TEETH; j += 1) {
    teeth[j] = *point;
    for (size_t bit = 0; bit < COMB_ROWS; bit += 1) double_point(point);
  }
  comb[0] = teeth[0];
  for (size_t j = 1; j < TEETH - 1; j += 1) add_points(&comb[0], &comb[0], &teeth[j]);
  negate(&comb[0]);
  add_points(&comb[0], &comb[0], &teeth[TEETH - 1]);
  for (size_t j = 0, known = 1; j < TEETH - 1; j += 1, known *= 2) {
    double_point(&teeth[j]);
    for (size_t k = 0; k < known; k += 1) add_points(&comb[known + k], &comb[k], &teeth[j]);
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
  fill_base(&point);
}

bool ed25519_prepare(uint8_t table[ED25519_TABLE_BYTES], const uint8_t key[ED25519_KEY_BYTES]) {
  struct point point, multiples[KEY_MULTIPLES];
  if (!decode(&point, key)) return false;
  negate(&point);
  multiples[KEY_MULTIPLES - 1] = point;
  for (size_t i = 0; i < COMBS; i += 1) fill_comb(&multiples[i * COMB_MULTIPLES], &point);
  normalise_all((struct multiple *)table, multiples, KEY_MULTIPLES);
  return true;
}

/* With many keys in turns, their tables are in no cache: what is needed comes while other things are computed. */
static struct term term_of(const struct multiple *multiple, bool negative) {
#ifdef __GNUC__
  __builtin_prefetch(multiple);
  __builtin_prefetch((const uint8_t *)(multiple + 1) - 1);
#endif
  return (struct term){multiple, negative};
}

/* Each byte of a scalar below the order becomes a digit from -128 to 127. */
static void note_base(struct terms *terms, const uint8_t scalar[SCALAR_BYTES]) {
  int carry = 0;
  for (size_t i = 0; i < SCALAR_BYTES; i += 1) {
    const int value = scalar[i] + carry;
    carry = value >= BASE_MULTIPLES;
    const int size = carry ? 2 * BASE_MULTIPLES - value : value;
    if (size > 0) terms->rows[BASE_ROW + i / COMBS][i % COMBS] = term_of(&base[i][size - 1], carry);
  }
}

/* Whether the digit of 2^bit in `scalar | 1` is 1, and not -1. */
static bool is_positive(const vec256 scalar, size_t bit) {
  return bit == 255 || ((scalar[(bit + 1) / 64] >> ((bit + 1) % 64)) & 1);
}

/* Adding the order would also make a scalar odd, but would change the product for a key with a part of small order. */
static void note_key(struct terms *terms, const struct multiple *table, const vec256 scalar) {
  for (size_t row = 0; row < COMB_ROWS; row += 1) {
    for (size_t i = 0; i < COMBS; i += 1) {
      size_t signs = 0;
      for (size_t j = 0; j < TEETH; j += 1) signs |= (size_t)is_positive(scalar, (i * TEETH + j + 1) * COMB_ROWS - 1 - row) << j;
      const bool negative = signs < COMB_MULTIPLES;
      terms->rows[row][i] = term_of(&table[i * COMB_MULTIPLES + (negative ? ~signs : signs) % COMB_MULTIPLES], negative);
    }
  }
  if ((scalar[0] & 1) == 0) terms->rows[CORRECTION_ROW][0] = term_of(&table[KEY_MULTIPLES - 1], true);
}

static void add_term(struct point *sum, struct term term) {
  const vec256 zero = {0};
  struct multiple added = *term.multiple;
  if (term.negative) {
    memcpy(added.sum, term.multiple->difference, sizeof(vec256));
    memcpy(added.difference, term.multiple->sum, sizeof(vec256));
    subtract(added.product, zero, term.multiple->product);
  }
  add_multiple(sum, &added);
}

#ifdef ADX_IS_BUILT
/* Like add_term, without Montgomery's form. A multiple in that form is the same point with Z = 38, and the sum may have any scale. */
static void add_term_adx(struct point *sum, struct term term) {
  const struct multiple *b = term.multiple;
  const bool negative = term.negative;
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

/* Like double_point. */
static void double_point_adx(struct point *point) {
  vec256 xx, yy, e, f, g, h;
  adx_multiply(xx, point->x, point->x);
  adx_multiply(yy, point->y, point->y);
  adx_add(e, point->x, point->y);
  adx_multiply(e, e, e);
  adx_multiply(f, point->z, point->z);
  adx_add(h, xx, yy);
  adx_subtract(e, h, e);
  adx_subtract(g, xx, yy);
  adx_add(f, f, f);
  adx_add(f, f, g);
  adx_multiply(point->x, e, f);
  adx_multiply(point->y, g, h);
  adx_multiply(point->t, e, h);
  adx_multiply(point->z, f, g);
}
#endif

static void sum_rows(struct point *sum, const struct terms *terms, void (*add_one)(struct point *, struct term),
                     void (*double_sum)(struct point *)) {
  memcpy(sum->y, field.one, sizeof(vec256));
  memcpy(sum->z, field.one, sizeof(vec256));
  for (size_t row = 0; row < ROWS; row += 1) {
    if (row > 0 && row < COMB_ROWS) double_sum(sum);
    for (size_t i = 0; i < COMBS; i += 1) {
      if (terms->rows[row][i].multiple != NULL) add_one(sum, terms->rows[row][i]);
    }
  }
}

#ifdef IFMA_IS_BUILT
_Static_assert((int)ROWS == IFMA_ROWS && (int)COMB_ROWS == IFMA_COMB_ROWS && (int)COMBS == IFMA_LANES, "a lane for each comb");

/* Like sum_rows, but leaves T out. */
static void sum_rows_ifma(struct point *sum, const struct terms *terms) {
  const struct multiple neutral = {.sum = {field.one[0]}, .difference = {field.one[0]}}; /* R is 38. */
  struct ifma_terms lanes;
  uint64_t result[3][4], two_d[4];
  for (size_t row = 0; row < ROWS; row += 1) {
    lanes.negative[row] = 0;
    for (size_t i = 0; i < COMBS; i += 1) {
      const struct term term = terms->rows[row][i];
      const struct multiple *multiple = term.multiple == NULL ? &neutral : term.multiple;
      lanes.negative[row] |= term.negative << i;
      for (size_t word = 0; word < 4; word += 1) {
        lanes.words[row][word][i] = multiple->sum[word];
        lanes.words[row][4 + word][i] = multiple->difference[word];
        lanes.words[row][8 + word][i] = multiple->product[word];
      }
    }
  }
  memcpy(two_d, curve_2d, sizeof(two_d));
  ifma_sum(result, &lanes, two_d);
  limb_t *const coordinates[3] = {sum->x, sum->y, sum->z};
  for (size_t i = 0; i < 3; i += 1) memcpy(coordinates[i], result[i], sizeof(vec256));
}
#endif

/* X, Y and Z of the sum of the terms, which may exceed p. `sum` must be all zeros. */
static void sum_terms(struct point *sum, const struct terms *terms, bool may_vectorise) {
#ifdef IFMA_IS_BUILT
  if (may_vectorise && ifma_is_available()) {
    sum_rows_ifma(sum, terms);
    return;
  }
#endif
#ifdef ADX_IS_BUILT
  if (may_vectorise && has_adx) {
    sum_rows(sum, terms, add_term_adx, double_point_adx);
    return;
  }
#endif
  (void)may_vectorise;
  sum_rows(sum, terms, add_term, double_point);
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
  struct terms terms = {0};
  struct point sum = {0};
  vec256 scalar, inverse, x, y, expected;
  load(scalar, signature + 32);
  if (!below(scalar, order.value)) return false;
  note_base(&terms, signature + 32);
  reduce(scalar, hash);
  note_key(&terms, (const struct multiple *)table, scalar);
  sum_terms(&sum, &terms, may_vectorise);
  limb_t *const coordinates[3] = {sum.x, sum.y, sum.z};
  for (size_t i = 0; i < 3; i += 1) multiply(coordinates[i], coordinates[i], field.one); /* Brings it below p. */
  invert(inverse, sum.z);
  multiply(x, sum.x, inverse);
  multiply(y, sum.y, inverse);
  from_mont_256(x, x, field.value, field.n0);
  from_mont_256(y, y, field.value, field.n0);
  y[3] |= x[0] << 63;
  load(expected, signature);
  return same(y, expected);
}
