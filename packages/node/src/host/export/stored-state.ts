import { decodeFrame } from "@destiny/core/frames";
import { ROOT } from "@destiny/core/kernel/ids";
import { rootIn } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { Anchor } from "@destiny/core/wire/peers/anchor";
import { MessageKind } from "@destiny/core/wire/peers/messages";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { readHandovers } from "../../configuration/chain-files.ts";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { identityOf } from "../../genesis/genesis.ts";
import type { Store } from "../../store/store.ts";
import type { ExportHeader } from "./format.ts";
import type { StoredTree } from "./tree-frames.ts";

/**
 * The newest stable checkpoint that the store's log knows; null if there is none. The store need not have
 * that state.
 */
export function anchorIn(store: Pick<Store, "range">): Anchor | null {
  const [record] = store.range({ instance: ROOT, kind: MessageKind.Anchor }, 0, 0, 0);
  const message = record === undefined ? null : decodeFrame(record.value, digestOf).message;
  return message instanceof Anchor ? message : null;
}

/** The tree of a durable checkpoint; null if the store lacks the checkpoint. */
export function treeIn(store: Pick<Store, "page" | "nodes">, seq: number): StoredTree | null {
  const record = store.page(seq, 1);
  if (record === undefined) return null;
  return { nodes: store.nodes, root: rootIn(record) };
}

/**
 * The part of an export's header that proves a replica's epoch: the genesis and the handovers up to that
 * epoch.
 */
export function chainOf({
  directory,
  genesis,
  epochs,
}: Pick<ReplicaConfiguration, "directory" | "genesis" | "epochs">): Pick<
  ExportHeader,
  "identity" | "handovers"
> {
  const handovers = readHandovers(directory).slice(0, genesis.epoch ?? 0);
  return { identity: identityOf(epochs[0] ?? genesis), handovers };
}
