import { DeadlineError, RefusedError, RemovedError } from "@destiny/client/client-errors";
import { errorOfRefusal } from "@destiny/client/session/replies/refusal-error";
import { MalformedOperation } from "@destiny/core/service/interface/service";
import { type Outcome, OutcomeCode, RefusalCode } from "@destiny/core/wire/clients/reply";
import { expect, test } from "vitest";
import { Connection } from "./connection.ts";
import { DestinyError } from "./errors.ts";

/** A connection to a cluster that answers every call with this outcome, without a proof. */
function answering(outcome: Outcome): Connection {
  const reply = { client: "c".repeat(32), timestamp: 1, seq: 1, entry: 0, outcomes: [outcome], proof: null };
  return new Connection({ id: "00", execute: async () => ({ reply, position: 0 }), close: async () => {} });
}

function failing(error: unknown): Connection {
  return new Connection({ id: "00", execute: () => Promise.reject(error), close: async () => {} });
}

const done = (...bytes: number[]): Connection => answering({ ok: true, result: Uint8Array.from(bytes) });
const failed = (code: OutcomeCode): Connection => answering({ ok: false, code });
const refusing = (code: RefusalCode): Connection => failing(errorOfRefusal(code, [0, 1]));
const put = (db: Connection): Promise<unknown> => db.put("k", "v");
const unreadable = {
  encoding: "bytes",
  decode() {
    throw new MalformedOperation("no result");
  },
} as const;
const otherCall = new DestinyError("OVERLOADED", "another call failed");

test.each<[string, string, () => Promise<unknown>]>([
  ["a reply without a proof", "NO_PROOF", () => done(0).put("k", "v").withProof()],
  ["a result that is too large", "SERVICE_FAILED", () => put(failed(OutcomeCode.ResultTooLarge))],
  ["an outcome of a later version", "SERVICE_FAILED", () => put(failed(99 as OutcomeCode))],
  [
    "a result that cannot be read",
    "BAD_ARGUMENT",
    () => done().execute(() => ({ bytes: Uint8Array.of(0) }), unreadable),
  ],
  ["a result of another service", "UNKNOWN_OPERATION", () => put(done(7, 7, 7))],
  ["the removal of the key", "NOT_ADMITTED", () => put(failing(new RemovedError("")))],
  ["an expired request", "TIMEOUT", () => put(failing(errorOfRefusal(RefusalCode.Expired, [0, 1])))],
  ["a refusal of the key of a sent request", "NOT_ADMITTED", () => put(refusing(RefusalCode.NotAdmitted))],
  ["a refusal of a later version", "REFUSED", () => put(refusing(99 as RefusalCode))],
  [
    "an abort with another call's error",
    "OVERLOADED",
    () => failing(otherCall).put("k", "v", { signal: AbortSignal.abort(otherCall) }),
  ],
])("mayHaveExecuted is true after %s", async (_, code, call) => {
  await expect(call()).rejects.toMatchObject({ code, mayHaveExecuted: true });
});

test.each<[string, Connection]>([
  ["a service that threw", failed(OutcomeCode.ServiceFailed)],
  ["an unknown operation", failed(OutcomeCode.Malformed)],
  ["a request that was never sent", failing(new DeadlineError("late", false))],
  ["a request above a limit", refusing(RefusalCode.Malformed)],
  ["a key that is not admitted", failing(new RefusedError(RefusalCode.NotAdmitted, [0, 1]))],
])("mayHaveExecuted is false after %s", async (_, db) => {
  await expect(put(db)).rejects.toMatchObject({ mayHaveExecuted: false });
});

test("a query that has timed out has changed nothing, and says so", async () => {
  const db = failing(new DeadlineError("late", true));
  const message = "late. A query changes nothing: repeat it";
  await expect(db.get("k")).rejects.toMatchObject({ code: "TIMEOUT", mayHaveExecuted: false, message });
  await expect(put(db)).rejects.toMatchObject({ mayHaveExecuted: true, callId: expect.any(String) });
});
