import { present } from "../../../kernel/invariant.ts";
import { decodeUtf8 } from "../../../wire/utf8.ts";
import type { StateObserver } from "../../interface/state-observer.ts";
import { parseStored } from "../../values/canonical-json.ts";
import { Branch } from "./branch.ts";
import { Leaf } from "./leaf.ts";

/** Records of the engine, such as the nodes of an index, which a command changes in decoded form. */
export interface OpenRecords {
  /** Passes the changed records to `saveRecord`. */
  save(): void;
  /** Called when the command has ended. */
  close?(isSaved: boolean): void;
}

/** Where the nodes of all indexes are stored. `CollectionChanges` describes the members. */
export interface NodeRecords {
  readonly indexes: Map<string, { evict(isAll: boolean): void }>;
  heldNodes: number;
  readonly searchesNodes: boolean;
  readonly observer: StateObserver | undefined;
  indexNode(name: string): Uint8Array | undefined;
  countRecord(bytes: number): void;
  saveRecord(name: string, json: string | Uint8Array): number;
  delete(name: string): void;
  include(records: OpenRecords): void;
}

/** The metadata of an index. */
export interface Head {
  /** Levels above the leaves. */
  readonly height: number;
  /** Id of the next node to be created. */
  readonly next: number;
  /** Id of the root node. */
  readonly root: number;
  /** Number of keys. */
  readonly size: number;
}

type Content = Head | Branch;

interface Held {
  readonly id: number;
  content: Content;
  /** The size of the stored JSON. */
  bytes: number;
  /** The running command may change a node that it has opened, and reads that node without work. */
  state: "kept" | "open" | "changed" | "deleted";
  isUsed: boolean;
}

/** The id under which the head is held. */
export const HEAD = -1;
const EMPTY_HEAD: Head = { height: 0, next: 1, root: 0, size: 0 };

/**
 * The nodes of one index, which are entries of JSON. The head and the branches stay decoded between commands. A
 * decoded node counts as the same work as a stored one, because replicas keep different nodes.
 */
export class IndexNodes implements OpenRecords {
  readonly #changes: NodeRecords;
  /** A node is stored under this prefix followed by its id, and the head under the prefix alone. */
  readonly #prefix: string;
  readonly #held = new Map<number, Held>();
  #opened: Held[] = [];
  /** The leaves that the running command has changed. Adding and deleting them would often rebuild `#held`. */
  #leaves: Map<number, Leaf> | null = null;

  constructor(changes: NodeRecords, prefix: string) {
    this.#changes = changes;
    this.#prefix = prefix;
  }

  head(): Head {
    return (this.#decoded(HEAD)?.content as Head | undefined) ?? EMPTY_HEAD;
  }

  /** Only a node that is read for a change may be changed in place. The change counts after {@link write}. */
  branch(id: number, isForChange: boolean): Branch {
    const node = present(this.#decoded(id), "each branch of an index");
    if (isForChange) this.#open(node);
    return node.content as Branch;
  }

  leaf(id: number): Leaf {
    return this.#leaves?.get(id) ?? new Leaf(this.#changes.indexNode(this.#nameOf(id)));
  }

  /** The content is encoded when the command succeeds. */
  write(id: number, content: Content | Leaf): void {
    this.#changes.include(this);
    if (content instanceof Leaf) {
      this.#leaves ??= new Map();
      this.#leaves.set(id, content);
      return;
    }
    const node = this.#held.get(id) ?? this.#hold(id, content, 0);
    this.#open(node);
    node.content = content;
    node.state = "changed";
  }

  delete(id: number): void {
    this.#changes.delete(this.#nameOf(id));
    this.#leaves?.delete(id);
    const node = this.#held.get(id);
    if (node !== undefined) this.#drop(node);
  }

  save(): void {
    this.#leaves?.forEach((leaf, id) => {
      this.#changes.saveRecord(this.#nameOf(id), leaf.json);
      leaf.release();
    });
    for (const node of this.#opened) {
      if (node.state !== "changed") continue;
      node.bytes = this.#changes.saveRecord(this.#nameOf(node.id), encodeNode(node.content));
    }
  }

  close(isSaved: boolean): void {
    for (const node of this.#opened) {
      if (node.state === "deleted") continue;
      if (isSaved) node.state = "kept";
      else this.#drop(node);
    }
    this.#opened = [];
    this.#leaves = null;
  }

  /** Drops the nodes that were not used since the last call. To be called between commands. */
  evict(isAll: boolean): void {
    for (const node of this.#held.values()) {
      if (isAll || !node.isUsed) this.#drop(node);
      node.isUsed = false;
    }
  }

  #decoded(id: number): Held | undefined {
    const node = this.#held.get(id);
    if (node !== undefined) {
      if (node.state === "kept") this.#changes.countRecord(node.bytes);
      node.isUsed = true;
      return node;
    }
    const json = this.#changes.indexNode(this.#nameOf(id));
    if (json === undefined) return undefined;
    const text = decodeUtf8(json);
    const content = id === HEAD ? (parseStored(text) as unknown as Head) : Branch.decode(text);
    return this.#hold(id, content, json.length);
  }

  #hold(id: number, content: Content, bytes: number): Held {
    const node: Held = { id, content, bytes, state: "kept", isUsed: false };
    this.#held.set(id, node);
    this.#changes.heldNodes += 1;
    return node;
  }

  #drop(node: Held): void {
    node.state = "deleted";
    this.#held.delete(node.id);
    this.#changes.heldNodes -= 1;
  }

  #open(node: Held): void {
    if (node.state !== "kept") return;
    if (this.#opened.length === 0) this.#changes.include(this);
    this.#opened.push(node);
    node.state = "open";
  }

  #nameOf(id: number): string {
    return id === HEAD ? this.#prefix : this.#prefix + id;
  }
}

function encodeNode(content: Content): string {
  if (content instanceof Branch) return content.json;
  const { height, next, root, size } = content;
  return `{"height":${height},"next":${next},"root":${root},"size":${size}}`;
}
