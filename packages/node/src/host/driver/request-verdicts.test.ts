import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { RequestVerdicts } from "./request-verdicts.ts";

const request = digestOf(Uint8Array.of(1));
const signature = new Uint8Array(64).fill(7);

test.each([true, false])("a verdict of %s is for exactly that request and that signature", (good) => {
  const verdicts = new RequestVerdicts();
  expect(verdicts.get(request, signature)).toBeNull();
  verdicts.set(request, signature, good);
  expect(verdicts.get(request, signature.slice())).toBe(good);
  for (let at = 0; at < 64; at += 1)
    expect(verdicts.get(request, signature.slice().fill(8, at, at + 1))).toBeNull();
  for (let at = 0; at < 32; at += 1) {
    const other =
      request.slice(0, at) + String.fromCharCode(request.charCodeAt(at) ^ 0x80) + request.slice(at + 1);
    expect(verdicts.get(other, signature)).toBeNull();
  }
  expect(verdicts.get(request, Uint8Array.of(...signature, 0))).toBeNull();
});

test("an empty cache has no verdict for a digest and a signature of zeroes", () => {
  expect(new RequestVerdicts().get("\0".repeat(32), new Uint8Array(64))).toBeNull();
});

test("a newer request takes the place of one whose digest begins alike", () => {
  const verdicts = new RequestVerdicts();
  const newer = request.slice(0, 2) + "x".repeat(30);
  verdicts.set(request, signature, true);
  verdicts.set(newer, signature, false);
  expect([verdicts.get(request, signature), verdicts.get(newer, signature)]).toEqual([null, false]);
});
