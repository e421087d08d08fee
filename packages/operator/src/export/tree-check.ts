import type { ObjectName } from "@destiny/client/attachments/object";
import type { Digest } from "@destiny/core/kernel/ids";
import { attachmentIn, isKept } from "@destiny/core/replica/state/attachments/attachment-records";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { UserEntry } from "@destiny/core/replica/state/users/entry-keys";
import { type Organisation, readOrganisation } from "@destiny/core/replica/state/users/organisations";
import type { Entry } from "@destiny/core/state-tree/entries";
import { type Child, Page } from "@destiny/core/state-tree/node";
import { entriesOfPage, recordOf, rootFor } from "@destiny/core/state-tree/node-formats";
import { ORDERED_PART } from "@destiny/core/state-tree/tree-content";
import { Leaf } from "@destiny/core/wire/merkle";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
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
  readonly children: readonly Child[];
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
  readonly #digest: Digest;
  readonly #sink: NodeSink | undefined;
  readonly #openBranches: OpenBranch[] = [];
  #isDone = false;
  /** The part of the last entry that has been read. */
  #lastPart = 0;
  #pageBytes = 0;
  #pageBytesTotal = 0;

  constructor(digest: Digest, sink?: NodeSink) {
    this.#digest = digest;
    this.#sink = sink;
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Whether {@link members} is complete. */
  get hasMembers(): boolean {
    const [root] = this.#openBranches;
    if (root?.encoded[0] === Leaf.SortedBranch) return this.#lastPart > Part.Members;
    return this.#isDone || this.#cellOfRoot > Part.Members;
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
    const node = parent?.children[parent.ids.length]?.node;
    if (digestOf(bytes) !== (node?.digest ?? this.#digest))
      throw new DecodeError("a node with another digest");
    if (node instanceof Page) return this.#addPage(bytes);
    const children = (node ?? rootFor(bytes)).decode(bytes);
    if (parent === undefined)
      this.#pageBytesTotal = children.reduce((sum, child) => sum + child.node.length, 0);
    this.#openBranches.push({ encoded: bytes.slice(), children, ids: [] });
  }

  /** The cell of a trie's root below which the next node lies. */
  get #cellOfRoot(): number {
    const [root] = this.#openBranches;
    return root?.children[root.ids.length]?.bound.charCodeAt(0) ?? 0;
  }

  #addPage(bytes: Uint8Array): void {
    // The keys in the ordered tree of level 9 lack the byte of their part.
    const entries = this.#cellOfRoot === ORDERED_PART ? [] : [...entriesOfPage(bytes.slice())];
    const entriesIn = (part: Part): Entry[] => entries.filter(({ key }) => key[0] === part);
    this.#lastPart = entries.at(-1)?.key[0] ?? this.#lastPart;
    this.members.push(...entriesIn(Part.Members));
    for (const { key, value } of entriesIn(Part.Attachments)) {
      const record = attachmentIn(key.subarray(1), value);
      if (record !== undefined && isKept(record))
        this.attachments.push({ id: record.id, size: record.size, isTaken: record.state === "taken" });
    }
    for (const { key, value } of entriesIn(Part.Users)) {
      if (key[1] === UserEntry.Organisation)
        this.issuers.push(readOrganisation(new Reader(key.subarray(2)).digest(), new Reader(value)));
    }
    this.#pageBytes += bytes.length;
    let id = this.#sink?.(bytes) ?? 0;
    for (let parent = this.#openBranches.at(-1); parent !== undefined; parent = this.#openBranches.at(-1)) {
      if (parent.ids.push(id) < parent.children.length) return;
      this.#openBranches.pop();
      id = this.#sink?.(recordOf(parent.encoded, parent.ids)) ?? 0;
    }
    this.#isDone = true;
  }
}
