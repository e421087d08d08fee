import { expect, test } from "vitest";
import { factsOfProof } from "./verdict.ts";

test("vouches beside a certificate, which nobody verifies, do not make a proof that of a read", () => {
  const factsWith = (proof: object | null) => factsOfProof({ reply: { proof, vouches: {} } } as never);
  expect([factsWith({}).withoutSlot, factsWith(null).withoutSlot]).toEqual([undefined, true]);
});
