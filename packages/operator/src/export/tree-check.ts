import type { ObjectName } from "@destiny/client/attachments/object";
import type { Digest } from "@destiny/core/kernel/ids";
import { attachmentIn, isKept } from "@destiny/core/replica/state/attachments/attachment-records";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { UserEntry } from "@destiny/core/replica/state/users/entry-keys";
import { type Organisation, readOrganisation } from "@destiny/core/replica/state/users/organisations";
import type { Entry } from "@destiny/core/state-tree/entries";
import { type Child, Page } from "@destiny/core/state-tree/node";
import {
  checkPage,
  entriesOfPage,
  hasSortedTree,
  recordOf,
  rootFor,
} from "@destiny/core/state-tree/node-formats";
import { SortedPage } from "@destiny/core/state-tree/sorted/sorted-page";
import { ORDERED_PART } from "@destiny/core/state-tree/tree-content";
import { Leaf } from "@destiny/core/wire/merkle";
import { DecodeError, Reader } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";

/** The most branches above a page. A trie has at most 64, and the other trees have far fewer. */
const LEVELS_MAX = 64;
/** The parts of the state whose entries a reader of an export needs. */
const NOTED_PARTS = [Part.Members, Part.Users, Part.Attachments] as const;

/** A node is not the one that its parent names. */
export class WrongDigestError extends DecodeError {}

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
  #hasSortedTree = false;
  /** The highest part that the last page may have had. */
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

  /** Whether the state has nodes of the tree of level 10. Valid once the root has been read. */
  get hasSortedTree(): boolean {
    return this.#hasSortedTree;
  }

  /** Whether {@link members} is complete. While the state moves, some may lie in the trie, which comes last. */
  get hasMembers(): boolean {
    const [root] = this.#openBranches;
    if (root?.encoded[0] === Leaf.SortedBranch) return this.#lastPart > Part.Members;
    return this.#isDone || this.#cellOfRoot(0) > Part.Members;
  }

  /** The bytes of the verified pages, and of all pages. */
  get progress(): { readonly done: number; readonly total: number } {
    return { done: this.#pageBytes, total: this.#pageBytesTotal };
  }

  /**
   * Takes the bytes of the next node. Throws {@link WrongDigestError} unless they have the digest that the node's
   * parent names, and another `DecodeError` if no replica can have written them.
   */
  add(bytes: Uint8Array): void {
    const parent = this.#openBranches.at(-1);
    const node = parent?.children[parent.ids.length]?.node;
    if (digestOf(bytes) !== (node?.digest ?? this.#digest))
      throw new WrongDigestError("a node with another digest");
    if (node instanceof Page) return this.#addPage(node, bytes);
    if (this.#openBranches.length === LEVELS_MAX) throw new DecodeError("a tree that is too deep");
    const children = (node ?? rootFor(bytes)).decode(bytes);
    if (parent === undefined) {
      this.#hasSortedTree = hasSortedTree(bytes);
      this.#pageBytesTotal = children.reduce((sum, child) => sum + child.node.length, 0);
    }
    this.#openBranches.push({ encoded: new Uint8Array(bytes), children, ids: [] });
  }

  /** The first cell of the child of a trie's root below which the next node lies, or with `ahead` of a later child. */
  #cellOfRoot(ahead: number): number {
    const [root] = this.#openBranches;
    if (root === undefined) return 0;
    return root.children[root.ids.length + ahead]?.bound.charCodeAt(0) ?? ORDERED_PART + 1;
  }

  #addPage(node: Page, bytes: Uint8Array): void {
    if (bytes.length !== node.length || node instanceof SortedPage !== (bytes[0] === Leaf.SortedPage))
      throw new DecodeError("a page that its branch describes otherwise");
    const [first, last] = this.#partsIn(bytes);
    this.#lastPart = last;
    const isNoted = NOTED_PARTS.some((part) => first <= part && part <= last);
    // The digest suffices for a page whose entries nobody reads.
    if (isNoted || this.#sink !== undefined) checkPage(bytes);
    if (isNoted) for (const entry of entriesOfPage(new Uint8Array(bytes))) this.#note(entry);
    this.#pageBytes += bytes.length;
    let id = this.#sink?.(bytes) ?? 0;
    for (let parent = this.#openBranches.at(-1); parent !== undefined; parent = this.#openBranches.at(-1)) {
      if (parent.ids.push(id) < parent.children.length) return;
      this.#openBranches.pop();
      id = this.#sink?.(recordOf(parent.encoded, parent.ids)) ?? 0;
    }
    this.#isDone = true;
  }

  /** The lowest and the highest part that the next page may have. In a trie's root, each part has its own cell. */
  #partsIn(bytes: Uint8Array): readonly [number, number] {
    if (bytes[0] !== Leaf.SortedPage) return [this.#cellOfRoot(0), this.#cellOfRoot(1) - 1];
    const page = SortedPage.over(bytes);
    const partAt = (slot: number): number => page.keyAt(slot).view()[0] ?? 0;
    return page.count === 0 ? [0, 0] : [partAt(0), partAt(page.count - 1)];
  }

  #note({ key, value }: Entry): void {
    if (key[0] === Part.Members) this.members.push({ key, value });
    if (key[0] === Part.Users && key[1] === UserEntry.Organisation)
      this.issuers.push(readOrganisation(new Reader(key.subarray(2)).digest(), new Reader(value)));
    const record = key[0] === Part.Attachments ? attachmentIn(key.subarray(1), value) : undefined;
    if (record !== undefined && isKept(record))
      this.attachments.push({ id: record.id, size: record.size, isTaken: record.state === "taken" });
  }
}
