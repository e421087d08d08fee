import type { AgreementContext } from "@destiny/core/agreement/agreement";
import { Instance } from "@destiny/core/agreement/shared/untrusted/instance";
import { UntrustedSlot } from "@destiny/core/agreement/shared/untrusted/slot";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Digest } from "@destiny/core/kernel/ids";
import { LATER } from "@destiny/core/wire/check";
import { digest } from "@destiny/core/wire/fields";
import { Status } from "@destiny/core/wire/peers/progress";
import { Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { expect, test } from "vitest";
import { type ReportingChange, ReportingChanges } from "./reporting-changes.ts";

const A = "a".repeat(32);
const B = "b".repeat(32);
const WINDOW = 8;

class Slot extends UntrustedSlot {
  override prepared: { readonly view: number; readonly digest: Digest } | null = null;

  override mayReport(): boolean {
    return true;
  }
}

const changes = new ReportingChanges<Slot, Digest>({
  name: "Tested",
  kinds: { change: 192, forward: 193, state: 194 },
  report: digest,
  reportOf: (slot) => slot.prepared?.digest ?? null,
  checks: () => LATER,
  choose: (reports) => (reports.length > 1 ? (reports[0] ?? null) : null),
});

function hash(bytes: Uint8Array): Digest {
  return String(bytes.reduce((sum, byte) => (sum * 31 + byte) % 2 ** 32, 0)).padStart(32, "0");
}

/** Replica `self` of four, with these digests in its slots from 1 on, and its view change for view 1. */
function replica(self: number, ...digests: readonly (Digest | null)[]) {
  const known = { instance: 0, home: 0, faults: FaultModel.byzantine(4), self, hash };
  const context = {
    ...known,
    parameters: { window: WINDOW },
    probation: () => 0,
  } as unknown as AgreementContext;
  const instance = new Instance(context, (seq) => new Slot(seq));
  for (const [i, digest] of digests.entries()) {
    instance.slots.obtain(i + 1).prepared = digest === null ? null : { view: 0, digest };
  }
  const rules = changes.rulesOf(instance);
  return { context, rules, noop: instance.noop.digest, change: rules.make(1) };
}

test("a new view takes the rule's digest or the no-op, from exactly n - f view changes", () => {
  const { rules, noop, change } = replica(0, A, null, B);
  const others = [replica(1, A, B), replica(2), replica(3)].map((other) => other.change);
  expect(rules.decide([change, ...others.slice(0, 2)])?.candidates).toEqual([[A], [noop], [noop]]);
  expect(rules.decide([change, ...others.slice(0, 1)])).toBeNull();
  expect(rules.decide([change, ...others])).toBeNull();
});

test("a view change that reports a slot twice, or a slot outside the window, is invalid", () => {
  const { rules, change } = replica(0);
  const isValid = (...seqs: readonly number[]): boolean =>
    rules.isValid({ ...change, slots: seqs.map((seq) => ({ seq, report: A })) });
  expect(isValid(1, WINDOW)).toBe(true);
  expect([isValid(1, 1), isValid(2, 1), isValid(0), isValid(WINDOW + 1)]).not.toContain(true);
});

test("the receiver computes the signed digest from the reports that arrive", () => {
  const overTheWire = (change: ReportingChange<Digest>): unknown => {
    const out = new Writer();
    changes.messages[192]?.write(change, out);
    return changes.messages[192]?.read(192, new Reader(out.finish()), hash, changes.messages);
  };
  const { change } = replica(0, A);
  expect(overTheWire(change)).toEqual(change);
  expect(overTheWire({ ...change, slots: [{ seq: 1, report: B }] })).toEqual(replica(0, B).change);
  expect(replica(0, B).change.digest).not.toBe(change.digest);
});

test("the sender's signature and every report are checked, also in a forwarded view change", () => {
  const { context, rules, change } = replica(2, A, B);
  for (const message of [change, rules.forward(change)]) {
    expect(changes.checks(context, message)).toMatchObject([
      { type: "identity", signer: 2, claim: rules.claim(change) },
      ...LATER,
      ...LATER,
    ]);
  }
  const status = new Status({ executed: 0, stable: 0, decided: [], views: [] });
  for (const refused of [{ ...change, sender: 4 }, rules.state(change, null), status]) {
    expect(changes.checks(context, refused)).toBeNull();
  }
});
