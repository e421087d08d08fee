import { type PlantedBug, plant } from "../planted-bug.ts";

const ORDER_TEST = "lab/testkit/src/faults/call-order.slow.test.ts";

const SESSIONS = { source: "docs/design.md#clients", connections: true } as const;
const OWN_ANSWER = { ...SESSIONS, oracle: "S21 own answer" } as const;

/** Bugs that change the order of a client's calls, or give a client an answer that is old or belongs to another request. */
export const CLIENT_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "session-proof-without-digest": {
    ...OWN_ANSWER,
    title: "leaves the request's digest out of the proof, so a replica can relabel another request's reply",
    file: "packages/core/src/wire/clients/reply.ts",
    find: "client).digest(digest);",
    replace: "client);",
  },
  "session-digest-not-compared": {
    ...OWN_ANSWER,
    title: "accepts a reply that names another request's digest",
    file: "packages/client/src/session/requests/submission.ts",
    find: "digest === this.digest",
    replace: "true",
  },
  "session-not-random": {
    ...OWN_ANSWER,
    title: "gives all connections of a key one session, so an old reply answers a repeated call",
    file: "packages/client/src/links/client-identity.ts",
    find: "Uint8Array.from(draw(SESSION_BYTES))",
    replace: "new Uint8Array(SESSION_BYTES).fill(1)",
  },
  "session-evicted-without-floor": {
    ...SESSIONS,
    title: "evicts a session without raising its identity's floor, so its requests execute again",
    file: "packages/core/src/replica/state/clients/client-table.ts",
    find: "evicted.last = Math.max(evicted.last, floor);",
  },
  "client-takes-newest-from-one": {
    title: "takes the end of a log from one replica that answers in the place of the others",
    source: "docs/maintainers/bindings.md",
    file: "packages/client/src/reads/read-newest.ts",
    find: "answered.size >= cluster.faults.oneCorrect",
    replace: "true",
    test: ["packages/gateway/src/backend/gateway-events.test.ts", "a replica that answers in the place"],
  },
  "client-names-no-predecessor": {
    title: "names no predecessor, so a later request overtakes a lost one",
    source: "docs/design.md#clients",
    file: "packages/client/src/session/sending/submissions.ts",
    find: "return newest === 0",
    replace: "return newest >= 0",
    test: [ORDER_TEST, "lost messages"],
  },
  "client-bundles-out-of-order": {
    title: "puts a connection's calls into a request in reverse order",
    source: "docs/design.md#admission-control",
    file: "packages/client/src/session/queue/next-bundle.ts",
    find: "bundle.push(each);",
    replace: "bundle.unshift(each);",
    test: ["lab/check/src/links/call-order.slow.test.ts", "execute in their order"],
  },
  "client-moves-without-requests": {
    title: "moves to another coordinator and sends it only new requests, which overtake those in flight",
    source: "docs/clients.md",
    file: "packages/client/src/session/sending/request-sender.ts",
    find: "this.sendTo(coordinator);",
    test: [
      "packages/client/src/session/session-choice.slow.test.ts",
      "a new coordinator gets the requests in flight",
    ],
  },
});
