import { GENESIS_MEMBERS } from "@destiny/core/agreement/agreement";
import { pbft } from "@destiny/core/agreement/pbft/pbft";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { COMPOSITION } from "@destiny/core/ordering/orderer";
import type { Check } from "@destiny/core/wire/check";
import { MessageKind, Proposal } from "@destiny/core/wire/peers/messages";
import { Complaint } from "@destiny/core/wire/peers/suspicion";
import { Value } from "@destiny/core/wire/value";
import { bytes, hash } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { checks } from "./checks.ts";
import { encodeMatrix } from "./matrix.ts";
import { PrimeBatch, PrimeSummary } from "./messages.ts";
import { Summaries } from "./summaries.ts";

const faults = FaultModel.byzantine(4);
const place = { instance: 4, home: 0, faults, members: GENESIS_MEMBERS, hash };
const address = { ...place, lowOf: () => 0, probation: () => 0 };
const context = { protocol: pbft({ authentication: "mac" }), address, summaries: new Summaries(faults) };

function summary(signer: number, reached = [1, 1, 1, 1]): PrimeSummary {
  return new PrimeSummary({ signer, start: 1, reached, signature: bytes(8, signer) });
}

function signers(found: readonly Check[] | null): readonly (number | null)[] | null {
  return found?.map((check) => (check.type === "identity" ? check.signer : null)) ?? null;
}

test("prime.md 5: each row of a matrix must be signed by its replica, and is checked once", () => {
  const value = encodeMatrix(
    [0, 1, 3].map((signer) => summary(signer)),
    faults,
    hash,
  );
  const header = { kind: MessageKind.PrePrepare, view: 0, seq: 1, digest: value.digest, extension: 0 };
  const rest = { certificate: bytes(8, 0), share: bytes(0, 0), evidence: [] };
  const proposal = new Proposal({ ...header, ...rest, value });
  expect(signers(checks(context, 4, proposal))).toEqual([0, 0, 1, 3]);
  context.summaries.add(summary(1));
  expect(signers(checks(context, 4, proposal))).toEqual([0, 0, 3]);
  context.summaries.add(summary(1, [2, 1, 1, 1]));
  expect(signers(checks(context, 4, proposal))).toEqual([0, 0, 1, 3]);
});

test("a message for another instance or from an unknown replica is refused", () => {
  const batch = PrimeBatch.of(
    { coordinator: 2, number: 1, value: Value.of(bytes(0, 0), hash), assignments: [] },
    hash,
  );
  expect(checks(context, 2, batch)).toEqual([]);
  for (const instance of [1, 4, COMPOSITION]) expect(checks(context, instance, batch)).toBeNull();
  expect(checks(context, COMPOSITION, summary(2))).toHaveLength(1);
  expect(checks(context, COMPOSITION, summary(4))).toBeNull();
  expect(checks(context, COMPOSITION, summary(2, [1, 1, 1]))).toBeNull();
  const complaint = { view: 0, decided: 0, signer: 1, signature: bytes(8, 1) };
  expect(checks(context, COMPOSITION, new Complaint({ ...complaint, instance: 4 }))).toHaveLength(1);
  expect(checks(context, COMPOSITION, new Complaint({ ...complaint, instance: 0 }))).toBeNull();
});
