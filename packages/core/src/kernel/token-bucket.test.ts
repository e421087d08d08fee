import { expect, test } from "vitest";
import { TokenBucket, TokenBuckets } from "./token-bucket.ts";

test("a refill pays the overdraft first, and never exceeds the capacity", () => {
  const bucket = new TokenBucket(10);
  bucket.spend(30);
  const states = Array.from({ length: 4 }, () => {
    bucket.refill();
    return [bucket.tokens, bucket.hasTokens, bucket.isFull];
  });
  expect(states).toEqual([
    [-10, false, false],
    [0, false, false],
    [10, true, true],
    [10, true, true],
  ]);
});

test("a party empties only its own bucket, which is forgotten when it is full again", () => {
  const buckets = new TokenBuckets<string>(10);
  buckets.spend("b", 0);
  expect(buckets.isFull).toBe(true);
  buckets.spend("a", 10);
  expect([buckets.hasTokens("a"), buckets.hasTokens("b")]).toEqual([false, true]);
  buckets.refill(4);
  expect([buckets.hasTokens("a"), buckets.isFull]).toEqual([true, false]);
  buckets.refill(6);
  expect(buckets.isFull).toBe(true);
});
