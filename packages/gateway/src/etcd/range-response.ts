import { compareBytes, joinBytes } from "@destiny/core/kernel/bytes";
import { NO_BYTES } from "@destiny/core/key-value/bytes";
import type { EtcdRange } from "@destiny/core/key-value/etcd/requests";
import type { KeysResult } from "@destiny/core/key-value/etcd/results";
import type { Listed } from "@destiny/core/key-value/results";
import type { AddressQuotas } from "../http/address-quotas.ts";
import type { Call, Send } from "./call.ts";
import { etcdError, GrpcError, grpcErrorOf, Status } from "./errors.ts";
import type { EtcdStore } from "./etcd-store.ts";
import { encodedBytesOf } from "./grpc/long-encoding.ts";
import { GRPC_LIMITS } from "./limits.ts";
import { LongList, LongResponse } from "./long-response.ts";
import {
  type Int64,
  type KeyRange,
  type KeyValue,
  keyValueOf,
  numberOf,
  type RangeRequest,
} from "./messages.ts";
import { RangePages } from "./range-pages.ts";
import { type Pace, ReadAhead } from "./read-ahead.ts";
import { rangeOf, SORT_ORDERS, SORT_TARGETS } from "./store-steps.ts";

/** The memory that a listed key takes in the gateway, apart from the bytes of the key and the value. */
const ENTRY_OVERHEAD_BYTES = 256;
/** A response is sent in parts of this size in memory, or of one larger key. */
const PART_BYTES = 1_048_576;
/** A response above this size reads further parts while it sends one. They count against its address. */
const READ_AHEAD = { aboveBytes: 8 * PART_BYTES, parts: 2 };

/** The longest time for which the previous values of a deletion wait until its keys are removed. */
const REMOVAL_MILLIS = 600_000;
const UNFILTERED = {
  limit: int64Of(0),
  sortOrder: 0,
  sortTarget: 0,
  keysOnly: false,
  countOnly: false,
  minModRevision: int64Of(0),
  maxModRevision: int64Of(0),
  minCreateRevision: int64Of(0),
  maxCreateRevision: int64Of(0),
};

/** Some keys of a response, or the function that reads them. */
type Part = readonly Listed[] | (() => Promise<readonly Listed[]>);

/** The keys of a response. `more` says whether the limit has left keys out. */
interface Selected {
  readonly kvs: readonly KeyValue[] | LongList;
  readonly more: boolean;
}

/** Makes the responses to the ranges of one call. */
export class RangeResponses {
  readonly #store: EtcdStore;
  readonly #call: Call;
  readonly #keptBytes: AddressQuotas;
  readonly #ahead: ReadAhead;
  /** The most memory that the call has needed to sort or stream keys. */
  #heldBytes = 0;
  #encodedBytes = 0;
  #isLong = false;

  constructor(
    store: EtcdStore,
    call: Call,
    memory: Record<"keptBytes" | "pagesAhead", AddressQuotas> & { readonly pace: Pace },
  ) {
    this.#store = store;
    this.#call = call;
    this.#keptBytes = memory.keptBytes;
    this.#ahead = new ReadAhead(store.timing, memory.pagesAhead, call.address, memory.pace);
  }

  /** Reads the rest of a range, and filters, sorts and limits the keys. */
  async complete(request: RangeRequest, first: KeysResult): Promise<object> {
    const header = { revision: first.revision };
    if (first.next === null)
      return { header, ...sorted(request, first.entries.filter(filterOf(request))), count: first.count };
    const pages = this.#pagesOf(rangeOf(request), first);
    const followsPages =
      SORT_TARGETS[request.sortTarget] === "key" && !(isDescending(request) && numberOf(request.limit) > 0);
    const selected = await (followsPages ? this.#measure(request, pages) : this.#sort(request, pages));
    return { header, ...selected, count: pages.count };
  }

  /**
   * Sends a range in the order of its keys, page by page, as fast as `send` resolves. Only the last response has
   * the header, the count and `more`. That response has keys unless the whole range has none, because
   * Kubernetes takes `more` without keys for an error.
   */
  async stream(request: RangeRequest, first: KeysResult, send: Send): Promise<void> {
    const pages = this.#pagesOf(rangeOf(request), first);
    let left = limitOf(request);
    let unsent: readonly Listed[] = [];
    await pages.all(async (page) => {
      const entries = page.entries.slice(0, Math.max(0, left));
      left -= page.entries.length;
      if (entries.length === 0) return;
      this.#holdAtLeast(memoryOf(unsent) + memoryOf(entries));
      if (unsent.length > 0) await send({ kvs: keyValuesOf(request, unsent) });
      unsent = entries;
    });
    const header = this.#store.header(first.revision);
    await send({ header, kvs: keyValuesOf(request, unsent), more: left < 0, count: pages.count });
  }

  /**
   * Reads the previous values of a range that was deleted at a revision. No client repeats the call after
   * this method's error.
   */
  async previous({ key, rangeEnd }: KeyRange, revision: number): Promise<Selected["kvs"]> {
    const request = { ...UNFILTERED, key, rangeEnd, revision: int64Of(revision - 1) };
    const step = rangeOf(request);
    try {
      // The store answers this request after the deletion's last step.
      await this.#store.execute(
        { type: "locate", keys: step.keys, revision: 0 },
        this.#store.timing.runningMillis() + REMOVAL_MILLIS,
      );
      const pages = this.#pagesOf(step, await this.#store.runAlone(step));
      return (await this.#measure(request, pages)).kvs;
    } catch (error) {
      const cause = grpcErrorOf(error)?.message;
      if (cause === undefined) throw error;
      throw new GrpcError(
        Status.FailedPrecondition,
        `the keys were deleted at revision ${revision}, but their previous values cannot be read: ${cause}`,
      );
    }
  }

  /** The response of the call, given its message with the completed ranges. */
  finish(message: object): object {
    if (!this.#isLong) return message;
    this.#call.hold((1 + this.#partsAhead) * PART_BYTES);
    return new LongResponse(message);
  }

  #pagesOf(step: EtcdRange, first: KeysResult): RangePages {
    return new RangePages({ store: this.#store, call: this.#call, ahead: this.#ahead }, step, first);
  }

  get #partsAhead(): number {
    return this.#encodedBytes > READ_AHEAD.aboveBytes ? READ_AHEAD.parts : 0;
  }

  /**
   * Finds the size of a range in the order of its keys. Once there is no room to keep a part, it reads only
   * the sizes of the values. Those values are read when they are sent.
   */
  async #measure(request: RangeRequest, pages: RangePages): Promise<Selected> {
    const isSelected = filterOf(request);
    const before = this.#encodedBytes;
    const parts: Part[] = [];
    let left = limitOf(request);
    const sizesSuffice = (): boolean => left <= 0 || typeof parts.at(-1) === "function";
    await pages.all((page) => {
      // Reading a part also reads the keys that the filter leaves out, so they count towards its size.
      for (const part of partsOf(page.entries)) {
        const selected = part.filter(isSelected);
        const entries = selected.slice(0, Math.max(0, left));
        left -= selected.length;
        if (entries.length === 0) continue;
        this.#count(keyValuesOf(request, entries));
        const kept = !page.hasOnlySizes && this.#keep(entries);
        parts.push(kept || readerOf(pages, entries, isSelected));
      }
    }, sizesSuffice);
    if (isDescending(request)) parts.reverse();
    this.#isLong = true;
    const reads = parts.map((part) => () => readPart(request, part));
    const isKept = parts.every((part) => typeof part !== "function");
    const kvs = new LongList(this.#encodedBytes - before, () =>
      isKept ? oneByOne(reads) : this.#ahead.inOrder(reads, 1 + this.#partsAhead),
    );
    return { kvs, more: left < 0 };
  }

  #count(kvs: readonly KeyValue[]): void {
    this.#encodedBytes += encodedBytesOf(kvs);
    if (this.#encodedBytes > GRPC_LIMITS.responseBytesMax)
      throw etcdError("too large", `a response may have ${GRPC_LIMITS.responseBytesMax} bytes: give a limit`);
  }

  #keep(entries: readonly Listed[]): Part | undefined {
    const bytes = memoryOf(entries);
    const { address } = this.#call;
    if (!this.#keptBytes.hasRoom(address, bytes)) return undefined;
    this.#call.onClose(this.#keptBytes.take(address, bytes));
    return entries.map(copyOf);
  }

  /** Sorts in memory, which holds only the keys within the limit, and one to show that there are more. */
  async #sort(request: RangeRequest, pages: RangePages): Promise<Selected> {
    const wanted: number = limitOf(request) + 1;
    const best: Listed[] = [];
    let bytes = this.#heldBytes;
    await pages.all((page) => {
      const entries = page.entries.filter(filterOf(request)).map(copyOf);
      best.push(...entries);
      bytes += memoryOf(entries);
      if (best.length > wanted) bytes -= memoryOf(best.sort(orderOf(request)).splice(wanted));
      if (bytes > GRPC_LIMITS.sortedBytesMax) {
        const limit = `a call may sort ${GRPC_LIMITS.sortedBytesMax} bytes`;
        throw etcdError("too large", `${limit}: give a lower limit, or sort by ascending keys`);
      }
      this.#holdAtLeast(bytes);
    });
    return sorted(request, best);
  }

  #holdAtLeast(bytes: number): void {
    if (bytes <= this.#heldBytes) return;
    this.#call.hold(bytes - this.#heldBytes);
    this.#heldBytes = bytes;
  }
}

/** The returned function holds none of the entries. */
function readerOf(
  pages: RangePages,
  entries: readonly Listed[],
  isSelected: (entry: Listed) => boolean,
): Part {
  const first = entries[0] as Listed;
  const last = entries.at(-1) as Listed;
  const count = entries.length;
  const keys = { start: new Uint8Array(first.key), end: joinBytes(last.key, [0]) };
  return () => pages.again(keys, count, isSelected);
}

function* partsOf(entries: readonly Listed[]): Generator<Listed[]> {
  let part: Listed[] = [];
  let bytes: number = 0;
  for (const entry of entries) {
    const size = memoryOf([entry]);
    if (bytes + size > PART_BYTES) {
      yield part;
      part = [];
      bytes = 0;
    }
    part.push(entry);
    bytes += size;
  }
  yield part;
}

async function* oneByOne<T>(reads: readonly (() => Promise<T>)[]): AsyncGenerator<T> {
  for (const read of reads) yield read();
}

async function readPart(request: RangeRequest, part: Part): Promise<KeyValue[]> {
  const kvs = keyValuesOf(request, typeof part === "function" ? await part() : part);
  return isDescending(request) ? kvs.reverse() : kvs;
}

function sorted(request: RangeRequest, entries: Listed[]): Selected {
  const limit = limitOf(request);
  return {
    kvs: keyValuesOf(request, entries.sort(orderOf(request)).slice(0, limit)),
    more: entries.length > limit,
  };
}

function keyValuesOf({ keysOnly }: RangeRequest, entries: readonly Listed[]): KeyValue[] {
  return entries.map((entry) => keyValueOf(keysOnly ? { ...entry, value: NO_BYTES } : entry));
}

/** An entry's bytes are views of a whole reply. */
function copyOf({ key, value, revisions }: Listed): Listed {
  return { key: Buffer.from(key), value: Buffer.from(value), revisions };
}

function memoryOf(entries: readonly Listed[]): number {
  return entries.reduce((sum, { key, value }) => sum + ENTRY_OVERHEAD_BYTES + key.length + value.length, 0);
}

function int64Of(value: number): Int64 {
  return { toNumber: () => value, toString: () => String(value) };
}

function limitOf({ limit }: RangeRequest): number {
  return numberOf(limit) > 0 ? numberOf(limit) : Number.POSITIVE_INFINITY;
}

function isDescending({ sortOrder }: RangeRequest): boolean {
  return SORT_ORDERS[sortOrder] === "descending";
}

function filterOf(request: RangeRequest): (entry: Listed) => boolean {
  return ({ revisions }) =>
    isWithin(revisions.modRevision, request.minModRevision, request.maxModRevision) &&
    isWithin(revisions.createRevision, request.minCreateRevision, request.maxCreateRevision);
}

/** A bound of 0 is no bound. */
function isWithin(revision: number, min: Int64, max: Int64): boolean {
  return revision >= numberOf(min) && (numberOf(max) === 0 || revision <= numberOf(max));
}

/** Keys that the order does not tell apart stay in the order of their bytes. */
function orderOf({ sortOrder, sortTarget }: RangeRequest): (a: Listed, b: Listed) => number {
  const sign = SORT_ORDERS[sortOrder] === "descending" ? -1 : 1;
  const target = SORT_TARGETS[sortTarget] ?? "key";
  if (target === "key" || target === "value") return (a, b) => sign * compareBytes(a[target], b[target]);
  return (a, b) => sign * (a.revisions[target] - b.revisions[target]);
}
