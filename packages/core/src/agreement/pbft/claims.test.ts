import { expect, test } from "vitest";
import { toDigest } from "../../wire/reader.ts";
import { newViewClaim } from "../shared/untrusted/claims.ts";
import { PbftNewView } from "../shared/untrusted/messages.ts";
import { viewChangeClaim } from "./claims.ts";
import { PbftViewChange, PreparedCertificate } from "./messages.ts";

const N = 301;
const WINDOW = 256;
const DIGEST = toDigest(new Uint8Array(32));
const certificate = new Uint8Array(64);
/** Signers take no more than 65,536 bytes, the rest of the statement too. */
const SHORT = 1024;
const signing = { instance: 0, hash: () => DIGEST };
const slots = Array.from({ length: WINDOW }, (_, seq) => ({ view: 0, seq, digest: DIGEST, certificate }));

test("the signed claim of a view change stays short with any number of prepared slots", () => {
  const votes = Array.from({ length: (2 * N) / 3 }, (_, signer) => ({ signer, signature: certificate }));
  const prepared = slots.map((slot) => new PreparedCertificate({ ...slot, extension: 0, votes }));
  const fields = { view: 1, sender: 0, anchor: null, preprepared: [], count: 0, signature: certificate };
  const { message } = viewChangeClaim(signing, new PbftViewChange({ ...fields, prepared }));
  expect(message.length).toBeLessThan(SHORT);
});

test("the signed claim of a new view stays short with any number of proposals", () => {
  const fields = { view: 1, changes: [], anchor: null, count: 0, extension: 0, signature: certificate };
  const { message } = newViewClaim(signing, new PbftNewView({ ...fields, selections: slots }));
  expect(message.length).toBeLessThan(SHORT);
});
