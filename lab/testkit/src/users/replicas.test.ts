import { present } from "@destiny/core/kernel/invariant";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { RequestHandler } from "@destiny/core/replica/intake/request-handler";
import type { Replica } from "@destiny/core/replica/replica";
import { EventLog } from "@destiny/core/replica/state/events/event-log";
import {
  ALL_EVENTS,
  decodeEventPage,
  encodeEventRequest,
} from "@destiny/core/replica/state/events/event-questions";
import { restrictHistory } from "@destiny/core/replica/state/events/restricted-reads";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import { type CertifiedRead, ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import type { Reply } from "@destiny/core/wire/clients/reply";
import { Request } from "@destiny/core/wire/clients/request";
import { userIdOf } from "@destiny/core/wire/clients/user-id";
import type { UserOperation } from "@destiny/core/wire/clients/user-operations";
import { userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { AssignRequest } from "@destiny/core/wire/peers/messages";
import { lastingOf, requestStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, onTestFinished, test, vi } from "vitest";
import { openFeed } from "../shared-results/open-feed.ts";
import { Simulation } from "../simulation.ts";
import { keyOf } from "../time/stage.ts";
import { ANN, BOB, certify, PHONE, policyOf, RIVAL, START, sessionOf } from "./certificates.ts";
import { encode, UserDiary } from "./user-stage.ts";

const REVOKE = { type: "revoke", organisation: "acme", user: "ann" } as const;
const REPLACE = { type: "replace", organisation: "acme", key: keyOf("next"), keepsUsers: true } as const;
const idOf = (name: string) => userIdOf(...(name.split("/", 2) as [string, string]), digestOf);

/** Three replicas that know Ann's key. Replica 0 coordinates all clients. */
function open(type: "list" | "anyone" = "list") {
  const protocol = present(loadedProtocol("destiny"), "a protocol");
  const cluster = new Simulation({
    protocol,
    n: 3,
    seed: 1,
    clientPolicy: policyOf(type),
    service: () => new UserDiary(),
  });
  const { world } = cluster;
  let timestamp = 0;
  const act = (self: number, event: (replica: Replica) => void): void => {
    world.host(self).act(() => event(cluster.replica(self)));
    cluster.run(100_000);
  };
  const send = (client: string, operation: string | UserOperation, to = 0): Request => {
    const sign = (digest: string) =>
      world.trust.clientSigner(identityOf(client))(requestStatement(lastingOf(world.trust.preamble), digest));
    const request = Request.create(
      { client, timestamp: ++timestamp, operations: encode(operation) },
      digestOf,
      sign,
    );
    act(to, (replica) => replica.submit(Object.assign(request, { valid: true })));
    return request;
  };
  const register = (...what: Parameters<typeof certify>) =>
    send(sessionOf("gateway"), { type: "register", registration: certify(...what) });
  const read = (name: string, topic: ReadTopic, request: Uint8Array) => {
    const outcomes: (CertifiedRead | ReadRefusal)[] = [];
    act(1, ({ reads }) =>
      reads.open({ client: keyOf(name), topic, request, reply: (each) => outcomes.push(each) }),
    );
    return outcomes;
  };
  const watch = (name: string): readonly number[] => {
    let refusals: readonly number[] = [];
    act(1, ({ reads }) => {
      refusals = openFeed(reads.live, keyOf(name), []).refusals;
    });
    return refusals;
  };
  const events = (name: string, of = name) =>
    read(
      name,
      ReadTopic.Events,
      encodeEventRequest({ filter: ALL_EVENTS, after: 0, audience: { key: idOf(of), epoch: 0 } }),
    );
  const submit = vi.spyOn(RequestHandler.prototype, "submit");
  onTestFinished(() => submit.mockRestore());
  const isHeld = ({ client, timestamp }: Request) =>
    (submit.mock.contexts as RequestHandler[]).some((handler) => handler.held(client, timestamp));
  register(ANN);
  return { cluster, world, act, send, register, read, watch, events, isHeld };
}

test("private events reach all keys of their user or organisation, and nobody else", () => {
  const { send, register, events } = open();
  for (const name of [PHONE, BOB, RIVAL]) register(name);
  for (const command of ["emit", "emit acme", "emit rival"]) send(sessionOf(ANN), command);
  const pages = [PHONE, BOB, RIVAL].flatMap((name) => events(name)) as CertifiedRead[];
  expect(pages.map(({ answer }) => decodeEventPage(answer).map(({ number }) => number))).toEqual([
    [1, 2],
    [2],
    [3],
  ]);
  expect(events(BOB, ANN)).toEqual([ReadRefusal.Forbidden]);
});

test("a revoked user gets no events, even for a read that has waited, and is told why a call fails", () => {
  const { world, send, events } = open("anyone");
  const replies: Reply[] = [];
  world.listen(
    world.join({ key: keyOf(ANN), onReply: (_, reply) => void replies.push(reply) }),
    sessionOf(ANN),
  );
  const waiting = events(ANN);
  send(sessionOf("acme"), REVOKE);
  send(sessionOf("gateway"), "emit acme");
  expect([...waiting, ...events(ANN)]).toEqual([ReadRefusal.Unavailable, ReadRefusal.Unavailable]);
  send(sessionOf(ANN), "who");
  expect(replies.map((reply) => reply.type === "refusal" && userRefusalIn(reply))).toEqual(["revoked"]);
});

test("a user does not read an open history", () => {
  const source = {
    topic: ReadTopic.History,
    allows: () => true,
    resolve: () => null,
    answer: () => "later" as const,
  };
  const history = restrictHistory(source, new EventLog({}), policyOf("anyone"));
  expect([keyOf("gateway"), idOf(ANN)].map((id) => history.allows(id, new Uint8Array(0)))).toEqual([
    true,
    false,
  ]);
});

test.each(["list", "anyone"] as const)(
  "a live feed outlasts a renewal, and ends with a change of roles or a revocation: %s",
  (type) => {
    const { send, register, watch } = open(type);
    const first = watch(ANN);
    register(ANN, { issuedAt: START + 1 });
    expect(first).toEqual([]);
    register(ANN, { issuedAt: START + 2, roles: [] });
    expect(first).toEqual([ReadRefusal.Unavailable]);
    const second = watch(ANN);
    expect(second).toEqual([]);
    send(sessionOf("acme"), REVOKE);
    expect([...second, ...watch(ANN)]).toEqual([ReadRefusal.Unavailable, ReadRefusal.Forbidden]);
  },
);

test.each([
  ["a revoked key", "list", sessionOf(ANN), REVOKE],
  ["a replaced issuing key", "list", sessionOf("acme", "other"), REPLACE],
  [
    "a plain key that is then certified",
    "anyone",
    sessionOf(BOB, ""),
    { type: "register", registration: certify(BOB) },
  ],
] as const)("a replica stops waiting for the request of %s", (_, type, client, ending) => {
  const { send, isHeld } = open(type);
  const request = send(client, { type: "status", organisation: "acme" }, 1);
  expect(isHeld(request)).toBe(true);
  send(sessionOf("acme"), ending);
  expect(isHeld(request)).toBe(false);
});

test("a replica stops waiting for a request when the time passes its key's expiry, before the round for it", () => {
  const { cluster, world, send, register, isHeld } = open();
  register(BOB, { expiresAt: START + 500 });
  const request = send(sessionOf(BOB), "who", 1);
  cluster.run(300_000);
  expect(isHeld(request)).toBe(true);
  send(sessionOf(ANN), "now");
  expect([isHeld(request), world.wallTime < START + 1_000]).toEqual([false, true]);
});

test("the primary is not suspected for the assignment of a plain key that is certified meanwhile", () => {
  const { cluster, world, act, register } = open("anyone");
  const move = new AssignRequest({
    client: keyOf(BOB),
    coordinator: 1,
    nonce: 1,
    signature: new Uint8Array(64),
  });
  world.network.drop(({ content }) => content instanceof AssignRequest);
  for (const self of [1, 2]) act(self, (replica) => replica.reassign(Object.assign(move, { valid: true })));
  register(BOB);
  cluster.run(10_000_000);
  expect(
    cluster
      .replica(1)
      .status()
      .instances.map(({ view }) => view),
  ).toEqual([0, 0, 0, 0]);
});

test("a cluster without calls ends and deletes a key, and then writes no more slots", () => {
  const { cluster, register } = open();
  register(BOB, { expiresAt: START + 1_000 });
  const refusals = () =>
    cluster.replicas.map((self) => cluster.replica(self).userState.users?.refusalOfKey(keyOf(BOB)));
  cluster.run(1_000_000);
  expect(refusals()).toEqual(["expired", "expired", "expired"]);
  cluster.run(665_000_000);
  expect(refusals()).toEqual([undefined, undefined, undefined]);
  const { executed } = cluster.replica(0).status();
  cluster.run(70_000_000);
  expect(cluster.replica(0).status().executed).toBe(executed);
});
