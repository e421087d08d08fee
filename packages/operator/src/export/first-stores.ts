import { constants } from "node:fs";
import { copyFile } from "node:fs/promises";
import { setTimeout } from "node:timers/promises";
import type { ObjectName } from "@destiny/client/attachments/object";
import type { Digest } from "@destiny/core/kernel/ids";
import { savedTree } from "@destiny/core/replica/checkpoints/forms/tree-form";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { AttachmentFiles } from "@destiny/node/store/attachments/attachment-files";
import { dataPath, METADATA_KEYS, nodesPath } from "@destiny/node/store/file/layout";
import type { StoredAccount } from "@destiny/node/store/file/unit";
import { drawSalt } from "@destiny/node/store/open-log";
import * as opening from "@destiny/node/store/opening";
import { Store } from "@destiny/node/store/store";
import { syncPath } from "@destiny/system/files/background-writing";
import { syncDirectory } from "@destiny/system/files/writing";
import type { AttachmentSink } from "./exported-attachments.ts";
import type { NodeSink } from "./tree-check.ts";

/**
 * The most bytes of nodes that may wait to be written: 12 MiB.
 */
const WAITING_BYTES_MAX = 12_582_912;

/** Gives all nodes of a tree to `sink` and then the attachments, and awaits `pace` after about a megabyte. */
type ReadTree = (sink: NodeSink, pace: () => Promise<void>, attachments?: AttachmentSink) => Promise<unknown>;

/** The first state of a cluster. */
export interface TreeSource {
  readonly read: ReadTree;
  /** May throw to refuse the state, once its nodes are stored. */
  readonly check?: (nodes: NodeStore, rootId: number) => void;
}

/**
 * Makes the stores of a new cluster, with a tree as the checkpoint of slot 0. Replica i gets the folder at
 * index i.
 */
export async function writeFirstStores(
  [first, ...others]: readonly string[],
  cluster: Digest,
  source: TreeSource,
): Promise<void> {
  if (first === undefined) return;
  const names = await writeFirstStore(first, { cluster, replica: 0 }, source);
  const copies = await Promise.allSettled(
    others.map(async (dir, index) => {
      await copyStore(first, dir, opening.identityOf(cluster, index + 1));
      const from = new AttachmentFiles(first);
      const to = new AttachmentFiles(dir);
      for (const name of names) await to.write(name.id, from.pieces(name));
    }),
  );
  for (const copy of copies) if (copy.status === "rejected") throw copy.reason;
}

/** Makes one replica's store of a new cluster, with a tree as the checkpoint of slot 0. Returns its attachments. */
export async function writeFirstStore(
  dir: string,
  owner: { readonly cluster: Digest; readonly replica: number },
  source: TreeSource,
): Promise<ObjectName[]> {
  let failure: Error | undefined;
  const failed = (error: Error): void => {
    failure = error;
  };
  const store = await Store.open({ dir, ...owner, historyBytesMax: 0, failed });
  const until = async (condition: () => boolean): Promise<void> => {
    store.nodes.hurry?.();
    while (failure === undefined && !condition()) await setTimeout(1);
    if (failure !== undefined) throw failure;
  };
  try {
    let last = 0;
    const sink: NodeSink = (record) => {
      last += 1;
      store.nodes.write(last, record);
      return last;
    };
    const files = new AttachmentFiles(dir);
    const names = [] as ObjectName[];
    const pace = (): Promise<void> => until(() => store.statistics().pendingBytes <= WAITING_BYTES_MAX);
    await source.read(sink, pace, (name, pieces) => {
      names.push(name);
      return files.write(name.id, pieces);
    });
    const none = new Uint8Array(0);
    store.saveCheckpoint({
      seq: 0,
      cut: [],
      meta: none,
      ...savedTree(none, last, { end: last + 1, dropped: [] }),
    });
    await until(() => store.loadCheckpoint() !== undefined);
    source.check?.(store.nodes, last);
    return names;
  } finally {
    await store.close();
  }
}

/** Copies a closed store that has no log, and marks the copy as the store of the replica in `identity`. */
async function copyStore(from: string, to: string, identity: opening.Identity): Promise<void> {
  opening.prepareDirectory(to);
  for (const pathIn of [nodesPath, dataPath]) {
    await copyFile(pathIn(from), pathIn(to), constants.COPYFILE_FICLONE);
    await syncPath(pathIn(to));
  }
  const database = opening.openDatabase(to);
  const account = { ...database.readJson<StoredAccount>(METADATA_KEYS.account), salt: drawSalt() };
  await database
    .commit([
      opening.identityChange(identity),
      { key: METADATA_KEYS.account, value: Buffer.from(JSON.stringify(account)) },
    ])
    .finally(() => database.close());
  syncDirectory(to);
}
