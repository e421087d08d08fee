import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Digest } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL, rulesOf } from "@destiny/core/kernel/rules";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes, type NodeStore } from "@destiny/core/state-tree/node-store";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { TreeHashing } from "@destiny/core/state-tree/tree-hashing";
import { type Claim, statementOf } from "@destiny/core/wire/claim";
import { encodeRoster, GENESIS_ROSTER } from "@destiny/core/wire/members/roster";
import { MerkleTree } from "@destiny/core/wire/merkle";
import { Anchor, pageLeaf } from "@destiny/core/wire/peers/anchor";
import { CheckpointProof } from "@destiny/core/wire/peers/progress";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { openScheme } from "@destiny/crypto/certificates/keys";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { readClientKey } from "@destiny/node/configuration/key-files";
import {
  loadReplicaConfiguration,
  openReplyShares,
  type ReplicaConfiguration,
} from "@destiny/node/configuration/replica-configuration";
import { type Genesis, identityOf, preambleOf } from "@destiny/node/genesis/genesis";
import type { ExportHeader } from "@destiny/node/host/export/format";
import { exportChunks, type StoredTree } from "@destiny/node/host/export/tree-frames";
import { type ClusterPlan, initCluster } from "@destiny/operator/init/init-cluster";
import { OPEN_CLUSTER, SMALL_CLUSTER } from "./cluster-files.ts";

/** A tree on a disk, with its digest. */
export interface HashedTree extends StoredTree {
  readonly state: Digest;
}

/** A tree with so many values of 1,000 bytes, and with this page for the roster and the pending change. */
export function treeOf(
  values: number,
  nodes: NodeStore = new MemoryNodes(),
  members: Uint8Array = encodeRoster(GENESIS_ROSTER),
  featureLevel: number = NEWEST_FEATURE_LEVEL,
): HashedTree {
  const hot = new HotNodes(digestOf, nodes);
  const tree = new StateTree(hot, rulesOf({ featureLevel }));
  tree.put(Uint8Array.of(Part.Members, 0, 0, 0, 0, 0, 0), members);
  for (let i = 0; i < values; i += 1)
    tree.put(Uint8Array.of(Part.Map, i >> 8, i), new Uint8Array(1_000).fill(i));
  const { root } = tree.capture();
  const hashing = new TreeHashing(root, hot);
  hashing.advance(Number.POSITIVE_INFINITY);
  return { nodes, root: root.id, state: hashing.digest };
}

/** The bytes of an export. */
export function bytesOf(header: ExportHeader, tree: StoredTree): Buffer {
  return Buffer.concat([...exportChunks(header, tree)]);
}

/** The folder of a cluster of three that never runs. Its keys certify whatever a test wants. */
export class ExportBed {
  readonly folder: string;
  readonly genesis: Genesis;
  readonly replicas: readonly ReplicaConfiguration[];
  readonly administrator: Uint8Array;

  private constructor(folder: string, directories: readonly string[]) {
    this.folder = folder;
    this.replicas = directories.map((directory) => loadReplicaConfiguration(directory));
    this.genesis = present(this.replicas[0], "a replica").genesis;
    this.administrator = readClientKey(join(folder, "cluster", "admin.key"));
  }

  static async make(plan: Partial<ClusterPlan> = {}): Promise<ExportBed> {
    const folder = mkdtempSync(join(tmpdir(), "destiny-export-"));
    const made = await initCluster(
      { ...SMALL_CLUSTER, ...OPEN_CLUSTER, directory: join(folder, "cluster"), ...plan },
      () => undefined,
    );
    return new ExportBed(folder, made.replicaDirectories);
  }

  /** A certificate of scheme `pi` in this epoch. */
  async certify(claim: Claim, genesis: Genesis = this.genesis): Promise<Uint8Array> {
    const backend = openBls(() => undefined);
    const statement = statementOf(claim, preambleOf(genesis), digestOf);
    const shares = this.replicas.map((replica, signer) => ({
      signer,
      share: openReplyShares(replica, backend).signSync(statement),
    }));
    const scheme = await openScheme(backend, new CheckQueue(backend), genesis.schemes.replies);
    const { certificate } = await scheme.combine(statement, shares);
    await backend.close();
    return present(certificate, "a certificate");
  }

  /** The stable checkpoint with this tree after a slot of an epoch. */
  async anchor({ state }: HashedTree, seq: number, genesis: Genesis = this.genesis): Promise<Anchor> {
    const part = Uint8Array.of(seq);
    const { root } = new MerkleTree([pageLeaf(0, part, digestOf), state], digestOf);
    const aggregate = await this.certify({ type: "checkpoint", seq, root }, genesis);
    return new Anchor({
      proof: new CheckpointProof({ seq, root, aggregate }),
      part,
      pageCount: 2,
      path: [state],
    });
  }

  /** The header of an export of epoch 0. */
  async header(tree: HashedTree, slot = 64): Promise<ExportHeader> {
    const anchor = await this.anchor(tree, slot);
    return { identity: identityOf(this.genesis), handovers: [], slot, state: tree.state, anchor, word: null };
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
