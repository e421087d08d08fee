import { hashingRequestsOnce } from "@destiny/core/wire/peers/batch";
import type { Hash } from "@destiny/core/wire/value";
import { digestOf } from "@destiny/crypto/hash/sha256";

/**
 * Simulated batches are short. With this limit most batches of two or more requests get a summary, and the
 * others get none.
 */
const SUMMARISED_BYTES_MIN = 200;

/**
 * The hash function with which simulated replicas, correct or faulty, make and decode values.
 * Each run has both kinds of digest: of short batches, and of the summaries of long ones.
 */
export const valueHash: Hash = hashingRequestsOnce(digestOf, SUMMARISED_BYTES_MIN);
