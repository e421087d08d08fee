// The limits in the replicated state. `organisation-rooms.slow.test.ts` has those that each replica keeps by itself.

import { KeyValue } from "@destiny/core/key-value/key-value";
import { LEASE_LIMITS } from "@destiny/core/key-value/limits";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeRequest } from "@destiny/core/key-value/requests";
import type { Parameters } from "@destiny/core/parameters";
import { TIME_LIMITS } from "@destiny/core/replica/execution/time/limits";
import { WORK_LIMITS } from "@destiny/core/replica/execution/time/work-limits";
import type { EventQuotas } from "@destiny/core/replica/state/events/event-quotas";
import { encodeKeyedCommand } from "@destiny/core/replica/state/idempotency/keyed-command";
import { WritePace } from "@destiny/core/replica/state/quota/write-pace";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { PagedMap } from "@destiny/core/service/storage/paged-map";
import { SESSION_BYTES, USER_PREFIX } from "@destiny/core/wire/clients/client-id";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import { accountOf, organisationIdOf, userIdOf } from "@destiny/core/wire/clients/user-id";
import { encodeUserOperation } from "@destiny/core/wire/clients/user-operations";
import { toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, onTestFinished, test } from "vitest";
import { keyOf, request, Stage } from "../time/stage.ts";

const NOW = 1_800_000_000_000;
const ACME = organisationIdOf("acme", digestOf);
const range = (length: number) => Array.from({ length }, (_, at) => at);
/** A certified key is named `organisation/user`. */
const STAFF = range(70).map((at) => `acme/${at}`);
const ANN = "acme/0";
const BOB = "acme/1";
const RIVAL = "rival/0";
const PLAIN = "plain";
const command = (body: Uint8Array | string) => encodeOperation(OperationKind.Command, Buffer.from(body));
const CHEAP = command("cheap");
const COSTLY = command("costly");
const sessionOf = (name: string, session = 0): string =>
  keyOf(name) + `${name.includes("/") ? USER_PREFIX : ""}${session}`.padEnd(SESSION_BYTES);

class Probe implements Service {
  readonly state = new PagedMap();
  readonly query = this.apply;

  apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    const text = Buffer.from(operation).toString();
    if (text === "schedule") invocation?.schedule(2 * NOW, new Uint8Array(1_000));
    if (text === "now") invocation?.now();
    if (text === "costly" && invocation?.work) invocation.work.units += WORK_LIMITS.identityMax / 4 + 100;
    return new Uint8Array(text === "large" ? 200_000 : 0);
  }
}

function registration(name: string): Uint8Array {
  const [organisation = "", user = ""] = name.split("/");
  const keys = { cluster: keyOf("cluster"), issuer: keyOf(organisation), key: keyOf(name) };
  const signature = new Uint8Array(64);
  const certificate = {
    ...keys,
    organisation,
    user,
    roles: [],
    issuedAt: NOW,
    expiresAt: NOW + 1e6,
    signature,
  };
  return encodeUserOperation({ type: "register", registration: { certificate, consent: signature } });
}

/** Two replicas with registered keys. One restarts before each step, and both must reach the same digest. */
function open(parameters: Partial<Parameters> = {}, create: () => Service = () => new Probe()) {
  const keys = new Map(["acme", "rival"].map((name) => [name, keyOf(name)]));
  const issuers = { keys, cluster: keyOf("cluster"), verify: () => true };
  const clientPolicy = { type: "anyone", clientsMax: 30, issuers } as const;
  const start = (after?: Stage) =>
    new Stage(parameters, { service: create(), overrides: { clientPolicy }, ...(after && { after }) });
  const stage = start();
  // The twin's first restart takes a checkpoint of the empty state, which writes to the tree.
  stage.checkpoint();
  let twin = start();
  let timestamp = 0;
  const step = (...requests: ReturnType<typeof request>[]): boolean[] => {
    twin = start(twin);
    twin.execute(...requests);
    const results = stage.execute(...requests).flat();
    expect(twin.checkpoint().root).toBe(stage.checkpoint().root);
    return results.map((result) => decodeOutcome(result).ok);
  };
  const call = (name: string, operations: Uint8Array[], session = 0) => {
    timestamp += 1;
    return request(sessionOf(name, session), timestamp, operations);
  };
  const round = (now = NOW) => step(...stage.readings(now));
  /** The number of successes if each of these keys sends one operation. */
  const passed = (names: string[], operation: (unique: string) => Uint8Array): number =>
    [
      ...step(...names.map((name) => call(name, [operation(`${timestamp}`.padStart(16))]))),
      ...round(),
    ].filter(Boolean).length;
  step(call("carrier", [...STAFF, RIVAL].map(registration)));
  expect([...round(), ...round()].filter(Boolean)).toHaveLength(STAFF.length + 1);
  return { state: stage.state, step, call, round, passed };
}

function lower<Limits extends object>(limits: Limits, name: keyof Limits, value: number): void {
  const before = limits[name];
  Object.assign(limits, { [name]: value });
  onTestFinished(() => void Object.assign(limits, { [name]: before }));
}

test("an organisation's keys have the work of one key, and its issuer still revokes at once", () => {
  const { step, call, round, state } = open();
  expect(step(...STAFF.map((name) => call(name, [COSTLY])))).toHaveLength(5);
  const revoke = encodeUserOperation({ type: "revoke", organisation: "acme", user: "69" });
  expect(step(call(RIVAL, [COSTLY]), call(PLAIN, [COSTLY]), call("acme", [revoke]))).toEqual([
    true,
    true,
    true,
  ]);
  expect(
    range(20)
      .flatMap(() => round())
      .filter(Boolean),
  ).toHaveLength(64);
  expect([state.time.deferred.size, state.workLimiter.waiting.size]).toEqual([0, 0]);
});

test("a user's long request does not keep a colleague waiting", () => {
  const { step, call, round } = open();
  expect(step(call(ANN, Array(100).fill(COSTLY)), call(BOB, [CHEAP]))).toEqual([]);
  expect(round()).toEqual([true]);
});

const keyed = (unique: string): Uint8Array =>
  encodeKeyedCommand({
    key: Buffer.from(unique),
    fingerprint: new Uint8Array(16),
    body: Buffer.from("cheap"),
    former: [],
    keepSeconds: 60,
    notAfter: 2 * NOW,
  });

test.each([
  ["scheduled commands", () => new Probe(), () => command("schedule")],
  ["leases", () => new KeyValue(), () => command(encodeRequest({ type: "grant", ttlMillis: 60_000 }))],
])("of the %s, an organisation has one share and a user half of it", (_, create, operation) => {
  lower(TIME_LIMITS, "scheduledBytesMax", 12_500);
  lower(LEASE_LIMITS, "perClientMax", 12);
  const { passed } = open({}, create);
  expect([Array(12).fill(ANN), STAFF, [RIVAL, PLAIN]].map((names) => passed(names, operation))).toEqual([
    6, 6, 2,
  ]);
});

test.each([
  ["deferredMax", 60],
  ["deferredBytesMax", 30 * request(sessionOf(ANN), 1, [command("now")]).bytes.length],
] as const)("an organisation has one share of %s", (limit, value) => {
  const { step, call, state } = open();
  lower(TIME_LIMITS, limit, value);
  step(...[...STAFF, RIVAL, PLAIN].map((name) => call(name, [command("now")])));
  expect(state.time.deferred.size).toBe(30 + 2);
});

test.each([{ shareBytes: 4_000 }, { retention: { idempotency: 8_000 } }])(
  "idempotency keys count for the user and the organisation until they expire (%o)",
  (parameters) => {
    const { passed, round, state } = open(parameters);
    passed(Array(30).fill(ANN), keyed);
    expect(state.keys.bytes).toBeCloseTo(2_000, -3);
    passed(STAFF, keyed);
    expect(state.keys.bytesOf(ACME)).toBeCloseTo(4_000, -3);
    expect(passed([RIVAL, PLAIN], keyed)).toBe(2);
    for (const seconds of [1, 2, 3, 4, 100]) round(NOW + 1_000 * seconds);
    expect(state.keys.bytesOf(ACME)).toBe(0);
  },
);

test("a share of the state, the events and the log holds for the whole organisation", () => {
  const { passed, state } = open({ shares: { [toHex(ACME)]: 10_900 } }, () => new KeyValue());
  const put = (key: string) => command(encodePut(key, new Uint8Array(1_000)));
  expect([passed(STAFF, put), passed([RIVAL, PLAIN], put)]).toEqual([10, 2]);
  expect(state.quota?.status?.shares[0]?.logBytes).toBeGreaterThan(70_000);
});

test("an organisation writes at one pace, and is one writer of kept events", () => {
  const pace = new WritePace(accountOf);
  const { quotas } = open({}, () => new KeyValue()).state.events;
  const users = STAFF.map((name) => userIdOf("acme", name, digestOf));
  for (const user of users) pace.add(user, 0.1);
  const callers = [userIdOf("acme", "new", digestOf), userIdOf("rival", "0", digestOf), keyOf(PLAIN)];
  expect(callers.map((caller) => pace.mustWait(caller))).toEqual([true, false, false]);
  expect(new Set([...users, ...callers].map((caller) => (quotas as EventQuotas).shareOf(caller))).size).toBe(
    3,
  );
});

test("an organisation's sessions evict only its own, and their requests cannot execute again", () => {
  const { step, call, state } = open({ clientsMax: 128 });
  const others = [call(RIVAL, [CHEAP]), call(PLAIN, [CHEAP])];
  const own = STAFF.map((name) => call(name, [CHEAP]));
  step(...others, ...own);
  expect([...others, ...own].filter(({ client }) => state.clients.has(client))).toEqual([
    ...others,
    ...own.slice(-32),
  ]);
  expect(step(...own)).toEqual([]);
});

test("a user's sessions with timestamps of the future neither evict a colleague nor raise that floor", () => {
  const { step, call, state } = open({ clientsMax: 128 });
  step(call(BOB, [CHEAP]), ...range(50).map((at) => request(sessionOf(ANN, at), NOW + at, [CHEAP])));
  expect([state.clients.has(sessionOf(BOB)), state.clients.groups.owners.get(ACME)?.sessions.size]).toEqual([
    true,
    3,
  ]);
  expect(step(call(BOB, [CHEAP], 1))).toEqual([true]);
});

test("nothing is counted for an organisation whose keys have expired", () => {
  const { passed, round, state } = open({ clientsMax: 128 });
  passed(STAFF, () => CHEAP);
  for (const hours of [1, 2, 3]) round(NOW + 3_600_000 * hours);
  expect([state.clients.size, state.clients.plainSize, state.clients.groups.owners.size]).toEqual([1, 1, 1]);
});

test("an organisation keeps the replies of one key", () => {
  const { passed, state } = open({ shareBytes: 1 });
  expect(passed([RIVAL, PLAIN, ...STAFF.slice(0, 23)], () => command("large"))).toBe(25);
  const held = [ACME, organisationIdOf("rival", digestOf), keyOf(PLAIN)];
  expect(held.map((id) => Math.floor(state.clients.replyBytesOf(id) / 200_000))).toEqual([17, 1, 1]);
});
