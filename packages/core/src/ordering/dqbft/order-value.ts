import type { InstanceId, SequenceNumber } from "../../kernel/ids.ts";
import {
  clientIdOf,
  hasSession,
  identityOf,
  SESSION_BYTES,
  sessionOf,
} from "../../wire/clients/client-id.ts";
import type { Request } from "../../wire/clients/request.ts";
import { SIGNED_READING, SIGNED_READING_BYTES } from "../../wire/peers/batch-reading.ts";
import { AssignRequest } from "../../wire/peers/messages.ts";
import { DecodeError, Reader, unlessMalformed } from "../../wire/reader.ts";
import { type Hash, Value } from "../../wire/value.ts";
import { Writer } from "../../wire/writer.ts";

const REFERENCE = 1;
const ASSIGN = 2;
const ASSIGN_SESSION = 3;
const REFERENCE_WITH_READING = 4;
const SIGNATURE_BYTES = 64;
const ENTRY_BYTES_MIN = 9;

/**
 * A reference to one slot of a dissemination instance (D-instance). The ordering instance orders the slot's
 * position, not its value: whichever value is decided in that slot executes (dqbft.md 2).
 */
export interface Reference {
  readonly type: "reference";
  readonly instance: InstanceId;
  readonly seq: SequenceNumber;
  /** The O-primary's reading of its clock for the slot's batch. */
  readonly reading?: CarriedReading;
}

/** A signed reading inside an O-value. */
export class CarriedReading {
  readonly bytes: Uint8Array;
  /** Undefined until {@link decode} is called, and if the bytes are no reading. */
  request: Request | undefined;

  constructor(bytes: Uint8Array, request?: Request) {
    this.bytes = bytes;
    this.request = request;
  }

  /** Called when the O-value is authenticated. */
  decode(hash: Hash): Request | undefined {
    this.request ??= unlessMalformed(() => SIGNED_READING.read(new Reader(this.bytes), hash)) ?? undefined;
    return this.request;
  }
}

/** An entry that moves a client to another coordinator (DQBFT paper, 3.2.6). */
export interface Assign {
  readonly type: "assign";
  readonly request: AssignRequest;
}

/** One entry of an ordered list: a reference to a disseminated slot, or a client's reassignment. */
export type Entry = Reference | Assign;

/**
 * The limits on an O-value, a value of the ordering instance. Backups check them before voting, and execution
 * enforces them again, because values that a view change proposes again are not checked (dqbft.md 2, H21).
 */
export interface OrderLimits {
  /** Maximum number of entries in one O-value (`B_O` in dqbft.md). */
  readonly entriesMax: number;
  /** Maximum number of references to one D-instance in one O-value (`b` in dqbft.md). */
  readonly referencesPerInstanceMax: number;
  /** Number of D-instances. */
  readonly n: number;
}

/** A decoded O-value. Malformed bytes decode to the empty list. */
export class OrderList {
  readonly entries: readonly Entry[];
  readonly wellFormed: boolean;

  constructor(entries: readonly Entry[], wellFormed: boolean) {
    this.entries = entries;
    this.wellFormed = wellFormed;
  }
}

export function encodeOrderValue(entries: readonly Entry[], hash: Hash): Value {
  const out = new Writer(16 + entries.length * 16).u32(entries.length);
  for (const entry of entries) {
    if (entry.type === "reference") writeReference(out, entry);
    else {
      const { client, coordinator, nonce, signature } = entry.request;
      out.u8(hasSession(client) ? ASSIGN_SESSION : ASSIGN).digest(identityOf(client));
      out.raw(sessionOf(client)).u16(coordinator).u48(nonce).raw(signature);
    }
  }
  const value = Value.of(out.finish(), hash);
  value.meaning = new OrderList(entries, true);
  return value;
}

function writeReference(out: Writer, { instance, seq, reading }: Reference): void {
  out
    .u8(reading === undefined ? REFERENCE : REFERENCE_WITH_READING)
    .u16(instance)
    .u48(seq);
  if (reading !== undefined) out.raw(reading.bytes);
}

/** Decodes the entries of an O-value and caches the result in the value. */
export function orderListOf(value: Value): OrderList {
  const list = value.meaning instanceof OrderList ? value.meaning : parse(value.bytes);
  value.meaning = list;
  return list;
}

/**
 * Whether an O-value is well formed and keeps the limits: not too many entries, no duplicates, and references
 * only to existing instances and to slots from 1 on.
 */
export function withinLimits(list: OrderList, limits: OrderLimits): boolean {
  const { entries } = list;
  if (!list.wellFormed || entries.length > limits.entriesMax) return false;
  if (entries.length > 1 && new Set(entries.map(uniqueKeyOf)).size < entries.length) return false;
  const counts = new Array<number>(limits.n).fill(0);
  return entries.every((entry) => {
    if (entry.type === "assign") return true;
    const count = (counts[entry.instance] ?? limits.referencesPerInstanceMax) + 1;
    counts[entry.instance] = count;
    return entry.instance < limits.n && entry.seq > 0 && count <= limits.referencesPerInstanceMax;
  });
}

/** The key that must be unique within an O-value: a reference's slot, or an assignment's client. */
function uniqueKeyOf(entry: Entry): string {
  return entry.type === "reference" ? `${entry.instance}:${entry.seq}` : entry.request.client;
}

function parse(bytes: Uint8Array): OrderList {
  return (
    unlessMalformed(() => {
      const input = new Reader(bytes);
      const count = input.count(bytes.length, ENTRY_BYTES_MIN);
      const entries: Entry[] = [];
      for (let i = 0; i < count; i += 1) entries.push(readEntry(input));
      input.end();
      return new OrderList(entries, true);
    }) ?? new OrderList([], false)
  );
}

function readEntry(input: Reader): Entry {
  switch (input.u8()) {
    case REFERENCE:
      return { type: "reference", instance: input.u16(), seq: input.u48() };
    case REFERENCE_WITH_READING:
      return {
        type: "reference",
        instance: input.u16(),
        seq: input.u48(),
        reading: new CarriedReading(input.raw(SIGNED_READING_BYTES)),
      };
    case ASSIGN:
      return readAssign(input.digest(), input);
    case ASSIGN_SESSION:
      return readAssign(clientIdOf(input.digest(), input.raw(SESSION_BYTES)), input);
    default:
      throw new DecodeError("an unknown kind of entry");
  }
}

function readAssign(client: string, input: Reader): Assign {
  const fields = { client, coordinator: input.u16(), nonce: input.u48() };
  const request = new AssignRequest({ ...fields, signature: input.raw(SIGNATURE_BYTES).slice() });
  return { type: "assign", request };
}
