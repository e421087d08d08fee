import type { StateObserver } from "../interface/state-observer.ts";
import { PlainDataError } from "../values/canonical-json.ts";
import { countSize } from "../values/function-guard.ts";
import { countJson } from "../values/json-writer.ts";
import { type Path, withPath } from "../values/plain-data.ts";
import { SIZE_STEPS } from "../values/work.ts";
import type { Growth } from "./growth.ts";

/** The name of the whole state for an observer. */
const ROOT_NAME = "";
/** The cost of an access covers a name of this length. */
const SHORT_NAME = 128;
/** The cost of a change covers a text of this length. */
const SHORT_TEXT = 32;
/** A list's name counts as no work, so an object with a longer name is observed as a part of its parent. */
const OBSERVED_NAME_MAX = 1_024;
/** For an observer, the member that stands for an object with all that it contains. */
const WHOLE = "**";

/** The methods that a draft needs from the transaction to which it belongs. */
export interface DraftOwner {
  /** Present while a quota limits the state. */
  readonly growth: Growth | undefined;
  readonly observer: StateObserver | undefined;
  /** The observer in a query; undefined in a command. */
  readonly queryObserver: StateObserver | undefined;
  /** Throws if the transaction has ended. */
  checkReadable(): void;
  /** Throws unless a command is running. */
  checkWritable(): void;
  /**
   * Returns a value of `parent` at `key` as the service must see it: a proxy for a stored object, else the
   * value itself.
   */
  expose(value: unknown, parent: Draft, key: string): unknown;
  /** Returns the stored object behind a proxy. Any other value is returned unchanged. */
  unwrap(value: unknown): unknown;
  /** Notes a change of a draft, the unwrapped values that the change assigned, and how to undo the change. */
  record(draft: Draft, values: readonly unknown[], undo: () => void): void;
}

/** The parent and the key through which the transaction first reached a stored object. */
export interface Location {
  readonly parent: Draft;
  readonly key: string;
}

/**
 * One stored object or list during one transaction. A draft is the handler of the proxy that the service
 * gets. An accessor gets the stored object only from {@link target}, which records a read of all that the
 * object contains, or from a method that records less.
 */
export abstract class Draft<Target extends object = object> {
  readonly proxy: object;
  /** The number of levels below the root. */
  readonly depth: number;
  protected readonly owner: DraftOwner;
  readonly #target: Target;
  /** The position at which the object was first reached; null for the root. */
  readonly #location: Location | null;
  /** The length of {@link name}, which is made only for an observer. */
  readonly #nameLength: number;
  #name: string | undefined;
  #areItemsRecorded = false;
  #isChangeReported = false;

  constructor(owner: DraftOwner, target: Target, location: Location | null) {
    this.owner = owner;
    this.#target = target;
    this.#location = location;
    this.depth = location === null ? 0 : location.parent.depth + 1;
    this.#nameLength = location === null ? 0 : location.parent.#nameLength + 1 + location.key.length;
    this.proxy = new Proxy(target, this);
  }

  /** The stored object. A query that gets it here depends on all that it contains, at any depth. */
  get target(): Target {
    this.owner.queryObserver?.read(this.#wholeName);
    return this.#target;
  }

  /** The stored object, for an accessor that reads only this member, and not what the member contains. */
  protected targetForMember(key: string | symbol): Target {
    this.owner.queryObserver?.read(this.nameOf(key));
    return this.#target;
  }

  /** The stored list, for an accessor that reads only its length and items, and not what the items contain. */
  protected targetForItems(): Target {
    if (!this.#areItemsRecorded) this.owner.queryObserver?.read(this.#itemsName);
    this.#areItemsRecorded = true;
    return this.#target;
  }

  /** Reports a change to the readers of a list's items, and to those of the whole object or of a whole ancestor. */
  reportChange(observer: StateObserver): void {
    // Items move, so a change of a list concerns the readers of all its items.
    if (Array.isArray(this.#target)) observer.wrote(this.#itemsName);
    for (let draft: Draft | undefined = this; draft && !draft.#isChangeReported; draft = draft.parent) {
      draft.#isChangeReported = true;
      observer.wrote(draft.#wholeName);
    }
  }

  /** The draft of the object that contained this one before the command; undefined for the root. */
  get parent(): Draft | undefined {
    return this.#location?.parent;
  }

  /**
   * Whether the object is still reached from the root through its original parents. Only for use after the
   * command's last change.
   */
  isInPlace(): boolean {
    if (this.#location === null) return true;
    const { parent, key } = this.#location;
    return parent.contains(this.target, key) && parent.isInPlace();
  }

  /**
   * Where the object is, for errors. An object that has left its first parent is named by its place in that
   * parent.
   */
  get path(): Path {
    if (this.#location === null) return ["state"];
    const { parent, key } = this.#location;
    if (!Array.isArray(parent.target)) return [...parent.path, key];
    countSize(parent.target.length);
    const index = parent.target.indexOf(this.target);
    return [...parent.path, index === -1 ? Number(key) : index];
  }

  /**
   * The object's name for an observer, which is that of its parent's member. A reader has read all names on
   * its way, so it also notices that an ancestor is replaced.
   */
  get name(): string {
    this.#name ??= this.#location === null ? ROOT_NAME : this.#location.parent.nameOf(this.#location.key);
    return this.#name;
  }

  nameOf(key: string | symbol): string {
    return `${this.name}.${String(key)}`;
  }

  get #wholeName(): string {
    const { parent } = this;
    return parent && this.#nameLength > OBSERVED_NAME_MAX ? parent.#wholeName : this.nameOf(WHOLE);
  }

  get #itemsName(): string {
    return this.#nameLength > OBSERVED_NAME_MAX ? this.#wholeName : this.name;
  }

  /** Counts the name of a member. The count is the same without an observer, which only some replicas have. */
  protected countName(key: string | symbol): void {
    const excess = this.#nameLength + (typeof key === "string" ? key.length : 0) - SHORT_NAME;
    if (excess > 0) countSize(SIZE_STEPS.character * excess);
  }

  /** Counts a key or value before it is stored. An object is counted when the command ends. */
  protected countStored(value: unknown): void {
    if (typeof value === "string" && value.length > SHORT_TEXT) countJson(value);
  }

  /** The existing keys that may hold a value that the command assigned. */
  abstract changedKeys(): Iterable<string | number>;

  /** Whether a child that was found at `key` is still a child. */
  protected abstract contains(child: object, key: string): boolean;

  protected abstract readMember(key: string | symbol): unknown;
  protected abstract hasMember(key: string | symbol): boolean;
  protected abstract listKeys(): (string | symbol)[];
  protected abstract describeMember(key: string | symbol): PropertyDescriptor | undefined;

  // These are all the traps that can read a stored object's content. They do not pass the object on, so that no
  // accessor can read it without a record.

  get(_: Target, key: string | symbol): unknown {
    return this.readMember(key);
  }

  has(_: Target, key: string | symbol): boolean {
    return this.hasMember(key);
  }

  ownKeys(): (string | symbol)[] {
    return this.listKeys();
  }

  getOwnPropertyDescriptor(_: Target, key: string | symbol): PropertyDescriptor | undefined {
    return this.describeMember(key);
  }

  defineProperty(): never {
    this.refuse("the state does not support Object.defineProperty: assign the value");
  }

  preventExtensions(): never {
    this.refuse("the state cannot be frozen or sealed");
  }

  setPrototypeOf(): never {
    this.refuse("the state does not support Object.setPrototypeOf");
  }

  protected refuse(message: string): never {
    throw withPath(new PlainDataError(message), this.path);
  }
}

/** Whether JavaScript treats the key as an array index. */
export function isIndex(key: string): boolean {
  const index = Number(key) >>> 0;
  return String(index) === key && index !== 2 ** 32 - 1;
}
