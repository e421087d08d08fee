/* Verification of Ed25519 signatures under keys that come again and again, on top of blst's arithmetic. No Node-API in here. */
#ifndef DESTINY_ED25519_H
#define DESTINY_ED25519_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
  ED25519_KEY_BYTES = 32,
  ED25519_SIGNATURE_BYTES = 64,
  ED25519_HASH_BYTES = 64,
  /* 65 multiples of the key, of 96 bytes each. */
  ED25519_TABLE_BYTES = 65 * 96,
};

/* Computes what all keys share. Once, before all else. */
void ed25519_start(void);

/* Fills a key's table of multiples; false if the bytes are no point of the curve. */
bool ed25519_prepare(uint8_t table[ED25519_TABLE_BYTES], const uint8_t key[ED25519_KEY_BYTES]);

/* Whether S·B = R + h·A, without cofactor, R compared as bytes, and S below the order. `hash` is SHA-512 of R, A and the message.
   With `may_vectorise` it uses AVX-512 IFMA or ADX where the processor has them: the answer is the same. */
bool ed25519_verify(const uint8_t table[ED25519_TABLE_BYTES], const uint8_t hash[ED25519_HASH_BYTES],
                    const uint8_t signature[ED25519_SIGNATURE_BYTES], bool may_vectorise);

#endif
