import { type PlantedBug, plant } from "../planted-bug.ts";

const EXECUTOR = "packages/core/src/replica/execution/executor.ts";
const CLIENT_TABLE = "packages/core/src/replica/state/clients/client-table.ts";
const REPLIES = "packages/core/src/replica/replies/replies.ts";
const CHECKPOINTS = "packages/core/src/replica/checkpoints/checkpoints.ts";
const ANCHORS = "packages/core/src/replica/checkpoints/anchors.ts";
const PROOFS = "packages/core/src/replica/replies/execution-proofs.ts";
const BATCH_SOURCE = "packages/core/src/replica/intake/batch-source.ts";
const PROOFS_TEST = "packages/core/src/replica/replies/execution-proofs.test.ts";
const FIRST_VIEW = "lab/testkit/src/attacks/first-view.test.ts";

/** Execution, clients, proofs and checkpoints. */
export const REPLICA_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "no-client-table": {
    title: "executes a command every time it is ordered",
    source: "dqbft.md 14, no client table (H10); S4",
    file: EXECUTOR,
    find: "return request.timestamp > last && (",
    replace: "return (",
    more: [
      {
        file: CLIENT_TABLE,
        find: 'invariant(reply.timestamp > record.last, "a client\'s requests execute in the order of their timestamps");\n    record.last = reply.timestamp;',
        replace: "record.last = Math.max(record.last, reply.timestamp);",
      },
    ],
  },
  "any-coordinator-counts": {
    title: "executes a command whoever proposed it, not only where its client is assigned",
    source: "H10",
    file: EXECUTOR,
    find: "return !isPartitioned() || clients.coordinator(request.client) === coordinator;",
    replace: "return !isPartitioned() || coordinator >= 0;",
    test: [FIRST_VIEW, "H10"],
  },
  "assign-per-nonce-ignored": {
    title: "executes an old assignment of a client again",
    source: "H10; H13",
    file: CLIENT_TABLE,
    find: "if (nonce <= this.nonce(client)) return false;",
    test: [
      "packages/core/src/replica/state/clients/client-table.test.ts",
      "an assignment needs a higher nonce",
    ],
  },
  "client-table-not-in-state": {
    title:
      "a page of the client table says nothing of the last timestamps: after a restart commands execute again",
    source: "H10; S13",
    file: "packages/core/src/replica/state/clients/client-record.ts",
    find: "writeClient(out, client).u48(record.last).u48(record.nonce);",
    replace: "writeClient(out, client).u48(0).u48(record.nonce);",
  },
  "dirty-page-forgotten": {
    title: "a client that executes for the second time is not noted as changed: checkpoints differ",
    source: "S10; S13",
    file: CLIENT_TABLE,
    find: "this.#changedClients.add(client);\n    const found = this.#records.get(client);\n    if (found !== undefined) return found;",
    replace:
      "const found = this.#records.get(client);\n    if (found !== undefined) return found;\n    this.#changedClients.add(client);",
  },
  "eviction-without-floor": {
    title: "evicts a client and does not raise the floor: the client's requests execute again",
    source: "S4; S11",
    file: CLIENT_TABLE,
    find: "this.#timestampFloor = Math.max(this.#timestampFloor, floor);",
  },
  "expired-called-superseded": {
    title: "tells an evicted client that its request never executed: the client signs the command again",
    source: "S4",
    file: REPLIES,
    find: "if (clients.hasExpired(client, timestamp)) return RefusalCode.Expired;",
  },
  "gc-before-stable": {
    title: "forgets slots as soon as it has taken a checkpoint, before anybody else vouches for it",
    source: "garbage collection too early; S10",
    file: ANCHORS,
    find: "for (const seq of this.#openings.keys()) if (seq <= anchor.seq) newest = Math.max(newest, seq);",
    replace: "for (const seq of this.#openings.keys()) newest = Math.max(newest, seq);",
    test: [
      "packages/core/src/replica/checkpoints/anchors.test.ts",
      "a peer's anchor covers the earlier own checkpoints",
    ],
  },
  "checkpoint-share-lost": {
    title:
      "sends its share of a checkpoint once, to one collector: if that one is down, no checkpoint is stable again",
    source: "linear-hybster.md 5",
    file: CHECKPOINTS,
    find: "      if (checkpoint.age <= 1) continue;",
    replace: "      if (checkpoint.age >= 1) continue;",
    test: [
      "packages/core/src/replica/checkpoints/checkpoints.test.ts",
      "if a collector withholds the proof, the share",
    ],
    protocol: "single-linear-hybster",
  },
  "checkpoint-collectors-differ": {
    title: "gives no share to a collector that seems silent: with f replicas down, no collector gets enough",
    source: "linear-hybster.md 5",
    file: CHECKPOINTS,
    find: "      if (collectors.includes(collector)) continue;",
    replace: "      if (collectors.includes(collector) || this.#silentCollectors.has(collector)) continue;",
    test: [
      "packages/core/src/replica/checkpoints/checkpoints.test.ts",
      "is asked together with the next one",
    ],
    protocol: "single-pbft",
  },
  "execution-share-lost": {
    title:
      "sends its share of an execution once, to one collector: if that one is down, its client waits for ever",
    source: "linear-hybster.md 5; paper 4.3.2",
    file: PROOFS,
    find: "if (entry.age > 1)\n        this.#sendToNextCollector(entry, new ExecSig({ seq, entry: index, root: execution.root, share }));",
    test: [PROOFS_TEST, "the fallback"],
  },
  "proof-of-other-result": {
    title: "takes a proof of execution from a collector for another result than its own",
    source: "S11",
    file: PROOFS,
    find: "if (differs) {",
    replace: "if (entry.execution === null) {",
    test: [PROOFS_TEST, "a proof of other results"],
  },
  "given-back-batch-lost": {
    title: "does not propose again what a batch of its own did not execute",
    source: "dqbft.md 14, no re-queue at home",
    file: BATCH_SOURCE,
    find: "handler.onDelivered(requests);",
    test: ["lab/testkit/src/attacks/first-view.test.ts", "H10: what clients left behind"],
  },
  "other-request-same-timestamp": {
    title: "answers a request with the reply to another one of the same timestamp",
    source: "S11",
    file: REPLIES,
    find: "if (kept.request !== request.digest) return RefusalCode.TimestampUsed;",
    test: ["packages/core/src/replica/replica.test.ts", "each refusal of a request names its reason"],
  },
  "status-for-status": {
    title: "answers a peer's status with its own",
    source: "L8",
    file: "packages/core/src/replica/peers/status-exchange.ts",
    find: "this.#orderer.pursue(from, status);",
    replace: "this.#orderer.pursue(from, status);\n    this.announce();",
  },
  "assign-to-nobody": {
    title: "lets a client move to a coordinator that does not exist",
    source: "DQBFT 3.2.6; S11",
    file: "packages/core/src/replica/execution/executor.ts",
    find: "if (request.valid !== true || request.coordinator >= n ||",
    replace: "if (request.valid !== true ||",
  },
  "flow-control-absent": {
    title: "ignores the measurements of links, and sends all messages through one queue",
    source: "docs/design.md#links",
    file: "packages/core/src/replica/replica.ts",
    find: "constructor(options: ReplicaOptions) {",
    replace: "constructor({ links: _, ...options }: ReplicaOptions) {",
    more: [
      {
        file: "packages/core/src/link/traffic.ts",
        find: "const carried = ",
        replace: "if (bytes > 0) return null;\n  const carried = ",
      },
    ],
    protocol: "dqpbft",
    replicas: 4,
    links: true,
    oracle: "L14 burst",
  },
  "statuses-kept": {
    title: "keeps every status that a peer sends",
    source: "S14",
    file: "packages/core/src/replica/peers/status-exchange.ts",
    find: "readonly #pulls = new Map<ReplicaId, number>();",
    replace: "readonly #pulls = new Map<ReplicaId, number>();\n  readonly #kept: Status[] = [];",
    more: [
      {
        file: "packages/core/src/replica/peers/status-exchange.ts",
        find: "this.#executedByPeer.set(from, status.executed);",
        replace: "this.#executedByPeer.set(from, status.executed);\n    this.#kept.push(status);",
      },
    ],
    test: ["lab/check/src/run/retention.slow.test.ts", "survive garbage collection in destiny"],
  },
});
