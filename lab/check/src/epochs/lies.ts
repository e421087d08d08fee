import { type Micros, type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { TREE_LEAVES } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { HandoverShare } from "@destiny/core/wire/members/handover";
import { readyOf } from "@destiny/core/wire/members/ready";
import { rootFromPath } from "@destiny/core/wire/merkle";
import { Anchor, pageLeaf } from "@destiny/core/wire/peers/anchor";
import { Forward } from "@destiny/core/wire/peers/forward";
import type { Message } from "@destiny/core/wire/peers/messages";
import { CheckpointProof } from "@destiny/core/wire/peers/progress";
import { FetchNodes, StatePages } from "@destiny/core/wire/peers/state-transfer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { copied, mutated } from "../byzantine/mutation.ts";
import type { EpochCluster } from "./cluster.ts";
import type { EpochHarness } from "./epoch-harness.ts";

/** Each lie is sent this many times, once in each period. */
const REPETITIONS = 10;
const PERIOD: Micros = 150_000;
const ROOT_NODE = [{ depth: 0, path: "" }];

/** In each later epoch, asks every member for its newest state under the id of each former member. */
export function askWithRetiredKeys(cluster: EpochCluster): void {
  cluster.epochListeners.push((harness) => {
    const { n } = harness.faults;
    repeat(cluster, () => {
      for (let to = 0; to < n; to += 1) {
        const seq = harness.serves(to) ? harness.status(to).checkpoint.seq : 0;
        for (let from = n; from < n + harness.leavers; from += 1) {
          cluster.tally.fault("request with a retired key");
          send(harness, from, to, new FetchNodes({ seq, ticket: 1, places: ROOT_NODE }));
        }
      }
    });
  });
}

/**
 * Makes a machine alter its shares of the handover and the state that it serves. A member also tells the
 * guests of a stable checkpoint that nobody has certified.
 */
export function lieAboutTheEnd(cluster: EpochCluster, harness: EpochHarness, self: ReplicaId): void {
  const { n } = harness.faults;
  harness.interferences.push((host, effect) => {
    if (host.self !== self || (effect.type !== "send" && effect.type !== "broadcast")) return null;
    if (!(effect.message instanceof HandoverShare || effect.message instanceof StatePages)) return null;
    cluster.tally.fault("false share or state");
    const message = mutated(ROOT, effect.message, cluster.random);
    return message === null ? [] : [{ ...effect, message }];
  });
  if (self >= n) return;
  repeat(cluster, () => {
    for (const guest of [...harness.machines.keys()].filter((id) => id >= n)) {
      cluster.tally.fault("uncertified checkpoint");
      send(harness, self, guest, uncertifiedAnchor());
    }
  });
}

/** Makes a member send every `Ready` of the epoch again later, when another change may be pending. */
export function replayReady(cluster: EpochCluster, harness: EpochHarness, self: ReplicaId): void {
  const seen = new Set<string>();
  harness.departures.push((_host, effect) => {
    if (effect.type !== "broadcast" || !(effect.message instanceof Forward)) return;
    const { message } = effect;
    if (readyOf(message.request) === null || seen.has(message.request.digest)) return;
    seen.add(message.request.digest);
    repeat(cluster, () => {
      cluster.tally.fault("replayed Ready");
      for (let to = 0; to < harness.faults.n; to += 1) if (to !== self) send(harness, self, to, message);
    });
  });
}

function repeat({ engine }: EpochCluster, lie: () => void): void {
  for (let count = 0; count < REPETITIONS; count += 1) engine.after(1 + count * PERIOD, lie);
}

function send({ world }: EpochHarness, from: ReplicaId, to: ReplicaId, message: Message): void {
  const content = copied(ROOT, message);
  if (content !== null) world.networkBetween(from, to).send({ from, to, instance: ROOT, content });
}

/** An anchor whose Merkle path is right, and whose certificate is not. */
function uncertifiedAnchor(): Anchor {
  const part = Uint8Array.of(1);
  const path = [digestOf(part)];
  const root = rootFromPath(pageLeaf(0, part, digestOf), { index: 0, count: TREE_LEAVES }, path, digestOf);
  const proof = new CheckpointProof({ seq: 1, root: root ?? digestOf(part), aggregate: new Uint8Array(96) });
  return new Anchor({ proof, part, pageCount: TREE_LEAVES, path });
}
