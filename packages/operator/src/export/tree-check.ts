import type { ObjectName } from "@destiny/client/attachments/object";
import type { Digest } from "@destiny/core/kernel/ids";
import { attachmentIn, isKept } from "@destiny/core/replica/state/attachments/attachment-records";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { UserEntry } from "@destiny/core/replica/state/users/entry-keys";
import { type Organisation, readOrganisation } from "@destiny/core/replica/state/users/organisations";
import type { Entry } from "@destiny/core/state-tree/entries";
import { entriesOf } from "@destiny/core/state-tree/level-9/page-bytes";
import { type ChildSummary, decodeBranch, spanOf } from "@destiny/core/state-tree/node";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";

/**
 * Stores a node's record, and returns the node's number. Children come before their parent, so the root comes
 * last.
 */
export type NodeSink = (record: Uint8Array) => number;

/** An attachment that is available or taken. */
export interface KeptAttachment extends ObjectName {
  readonly isTaken: boolean;
}

/** A branch of which not all children have been read. */
interface OpenBranch {
  readonly encoded: Uint8Array;
  readonly children: readonly ChildSummary[];
  /** The node numbers of the children that have been read completely. */
  readonly ids: number[];
}

/**
 * Verifies the nodes of a tree in the order of an export. Memory holds only the branches above the current
 * node, the ids of attachments, and the issuing keys.
 */
export class TreeCheck {
  /** The entries of the state that hold the roster and the pending change. */
  readonly members: Entry[] = [];
  /** The attachments whose bytes the cluster keeps. */
  readonly attachments: KeptAttachment[] = [];
  /** The organisations that have used their issuers. */
  readonly issuers: Organisation[] = [];
  readonly #root: Pick<ChildSummary, "digest" | "depth" | "isBranch">;
  readonly #sink: NodeSink | undefined;
  readonly #openBranches: OpenBranch[] = [];
  #isDone = false;
  #pageBytes = 0;
  #pageBytesTotal = 0;

  constructor(digest: Digest, sink?: NodeSink) {
    this.#root = { digest, depth: 0, isBranch: true };
    this.#sink = sink;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Whether {@link members} is complete. */
  get hasMembers(): boolean {
    return this.#isDone || (this.#childOfRoot?.cell ?? 0) > Part.Members;
  }

  /** The bytes of the verified pages, and of all pages. */
  get progress(): { readonly done: number; readonly total: number } {
    return { done: this.#pageBytes, total: this.#pageBytesTotal };
  }

  /**
   * Takes the bytes of the next node. Throws `DecodeError` unless they have the digest that the node's parent
   * names.
   */
  add(bytes: Uint8Array): void {
    const parent = this.#openBranches.at(-1);
    const { digest, depth, isBranch } = parent?.children[parent.ids.length] ?? this.#root;
    if (digestOf(bytes) !== digest) throw new DecodeError("a node with another digest");
    if (!isBranch) return this.#addPage(bytes);
    const children = decodeBranch(bytes, depth);
    if (parent === undefined) this.#pageBytesTotal = children.reduce((sum, { length }) => sum + length, 0);
    this.#openBranches.push({ encoded: bytes.slice(), children, ids: [] });
  }

  /** The child of the root below which the next node lies. */
  get #childOfRoot(): ChildSummary | undefined {
    const [root] = this.#openBranches;
    return root?.children[root.ids.length];
  }

  /** The entries of one part in the next page. */
  #entriesIn(page: Uint8Array, part: Part): Entry[] {
    const { cell, depth } = this.#childOfRoot as ChildSummary;
    if (part < cell || part >= cell + spanOf(0, depth)) return [];
    return [...entriesOf(page.slice())].filter(({ key }) => key[0] === part);
  }

  #addPage(bytes: Uint8Array): void {
    this.members.push(...this.#entriesIn(bytes, Part.Members));
    for (const { key, value } of this.#entriesIn(bytes, Part.Attachments)) {
      const record = attachmentIn(key.subarray(1), value);
      if (record !== undefined && isKept(record))
        this.attachments.push({ id: record.id, size: record.size, isTaken: record.state === "taken" });
    }
    for (const { key, value } of this.#entriesIn(bytes, Part.Users)) {
      if (key[1] === UserEntry.Organisation)
        this.issuers.push(readOrganisation(new Reader(key.subarray(2)).digest(), new Reader(value)));
    }
    this.#pageBytes += bytes.length;
    let id = this.#sink?.(bytes) ?? 0;
    for (let parent = this.#openBranches.at(-1); parent !== undefined; parent = this.#openBranches.at(-1)) {
      if (parent.ids.push(id) < parent.children.length) return;
      this.#openBranches.pop();
      id = this.#sink?.(encodeBranchRecord(parent)) ?? 0;
    }
    this.#isDone = true;
  }
}

/** Encodes a branch as the store holds it: the hashed bytes, followed by the node numbers of its children. */
function encodeBranchRecord({ encoded, ids }: OpenBranch): Uint8Array {
  const out = new Writer(encoded.length + 6 * ids.length).raw(encoded);
  for (const id of ids) out.u48(id);
  return out.finish();
}
