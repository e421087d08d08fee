import { request, Stage, timed } from "@destiny/testkit/time/stage";
import { beforeEach, expect, test } from "vitest";
import type { Parameters } from "../../../parameters.ts";
import { defineService } from "../../../service/defining/define-service.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import { PLAIN_LIMITS, plainLimitFor } from "../../../service/interface/plain-limit.ts";
import { TEXT_BYTES_MAX } from "../../../service/values/json-writer.ts";
import { decodeOutcome, OutcomeCode } from "../../../wire/clients/reply.ts";

const MIB = 1_048_576;
const LIMIT = 64_000;
const notes = defineService({
  name: "notes",
  initial: (length?: number) => ({ notes: length === undefined ? [] : ["x".repeat(length)] }),
  commands: {
    add: ({ notes }, length: number) => void notes.push("x".repeat(length - 3)),
    drop: ({ notes }) => void notes.pop(),
    later: (_, length: number, context) => context.schedule(1_000, "add", length),
  },
});
let timestamp = 0;

beforeEach(() => {
  const usual = { ...PLAIN_LIMITS };
  Object.assign(PLAIN_LIMITS, { bytes: LIMIT });
  return () => void Object.assign(PLAIN_LIMITS, usual);
});

const start = (parameters: Partial<Parameters> = {}, options: ConstructorParameters<typeof Stage>[1] = {}) =>
  new Stage(parameters, {
    service: notes.create(),
    overrides: { clientPolicy: { type: "anyone", clientsMax: 100 } },
    ...options,
  });

function run(stage: Stage, command: Uint8Array, client = "ann"): string {
  const call = request(client, ++timestamp, [encodeOperation(OperationKind.Command, command)]);
  const outcome = decodeOutcome(stage.execute(...timed(1, call)).flat()[0] ?? Uint8Array.of());
  if (!outcome.ok) expect(outcome.code, outcome.text).toBe(OutcomeCode.QuotaExceeded);
  return outcome.ok ? "ok" : (outcome.text ?? "");
}

/** The size of the state when a note is refused, or after 200 notes. */
function fill(stage: Stage, client?: string): number {
  for (let count = 0; count < 200 && run(stage, notes.command("add", 1_000), client) === "ok";) count += 1;
  return stage.state.quota.sizes.measurePages();
}

test("a plain state stops growing below its limit without a quota, leaves another caller room, and shrinks", () => {
  const stage = start();
  expect(fill(stage)).toBeCloseTo(57_000, -3);
  expect(run(stage, notes.command("add", 1_000))).toMatch(
    /a plain state may have 64000 bytes.* into collections/,
  );
  expect(run(stage, notes.command("add", 10_000))).toBe(
    "a plain state may have 64000 bytes: delete data, or move the state into collections with an upgrade",
  );
  expect(run(stage, notes.command("add", 1_000), "bob")).toBe("ok");
  for (let count = 0; count < 2; count += 1) expect(run(stage, notes.command("drop"))).toBe("ok");
  expect(run(stage, notes.command("add", 1_000))).toBe("ok");
  expect(stage.state.quota.status.plain).toMatchObject({ limitBytes: LIMIT });
});

test("a scheduled command that does not fit waits for room", () => {
  const stage = start();
  fill(stage);
  run(stage, notes.command("later", 20_000));
  stage.agree(2_000);
  expect([stage.state.time.scheduled, stage.failures]).toEqual([1, []]);
});

test("level 9 has no limit, and the raise gives a larger state one that later epochs keep", () => {
  const old = start({ featureLevel: 9 });
  const size = fill(old);
  expect(size).toBeGreaterThan(3 * LIMIT);
  const raised = start({}, { after: old, epoch: { number: 1, slotsBefore: old.seq } });
  expect(fill(raised)).toBeGreaterThan(1.8 * size);
  const later = start({}, { after: raised, epoch: { number: 2, slotsBefore: raised.seq } });
  const restarted = start({}, { after: later });
  expect(run(restarted, notes.command("add", 30_000))).toContain(`may have ${2 * size} bytes`);
});

test("a first state above the limit is refused, except at level 9", () => {
  const found = (level: number) => () => notes.create().state.setFeatureLevel?.(level, LIMIT);
  expect(found(10)).toThrow(/the first state of the service "notes" has 64014 bytes.* in collections/);
  expect(found(9)).not.toThrow();
});

test.each([100, 300, 500, 511])(
  "the limit of a state of %i MiB lies between its size and the longest text",
  (size) => {
    expect(plainLimitFor(size * MIB)).toBeGreaterThan(size * MIB);
    expect(plainLimitFor(size * MIB)).toBeLessThan(TEXT_BYTES_MAX);
  },
);
