import type { LogRecord, LogRequest, Watermark } from "@destiny/core/effects/effects";
import { decodeFrame, encodeFrame, SERVED_KINDS, SERVED_PROOF_KINDS } from "@destiny/core/frames";
import type { InstanceId, SequenceNumber } from "@destiny/core/kernel/ids";
import { type Traffic, trafficOfLog } from "@destiny/core/link/traffic";
import { type Message, MessageKind, Proposal } from "@destiny/core/wire/peers/messages";
import type { Hash } from "@destiny/core/wire/value";
import type { Store } from "../../store/store.ts";
import type { FrameCache } from "./frames.ts";

/** Bytes of history that one request is answered with, at most: 1 MiB. */
const HISTORY_BYTES_MAX = 1_048_576;
/**
 * A smaller value is logged again with its certificate, because joining two records costs more than the copy.
 */
const SEPARATE_BYTES_MIN = 128;

type LogStore = Pick<Store, "append" | "records" | "range" | "retire">;

/**
 * A replica's log: messages as records of the store, one for each instance, kind and slot.
 *
 * A proposer with a trusted counter logs each Prepare twice: as a draft before the counter moves, and with
 * the certificate afterwards (hybster.md 10.2). To write the value only once, the second record omits the
 * value and is stored beside the draft, under the kind `PrepareCertificate`. Readers get the two records
 * joined.
 */
export class MessageLog {
  readonly #store: LogStore;
  readonly #frames: FrameCache;
  readonly #hash: Hash;
  /**
   * The headers of the drafts whose value is not logged again and that are the newest Prepare record of their
   * slot.
   */
  readonly #drafts = new Map<InstanceId, Map<SequenceNumber, Proposal>>();

  constructor(store: LogStore, frames: FrameCache, hash: Hash) {
    this.#store = store;
    this.#frames = frames;
    this.#hash = hash;
  }

  /** Adds a record, or replaces the record of its instance, kind and slot. */
  append({ instance, seq, message }: LogRecord, isUrgent: boolean): void {
    if (isPrepare(message) && this.#followsDraft(instance, seq, message)) {
      const certified = encodeFrame(instance, new Proposal({ ...message, value: null }));
      return this.#store.append({ instance, kind: MessageKind.PrepareCertificate, seq }, certified, isUrgent);
    }
    this.#store.append({ instance, kind: message.kind, seq }, this.#frames.of(instance, message), isUrgent);
  }

  /** All records that no stable checkpoint covers. Throws `DamagedRecordError`. */
  *records(): Generator<LogRecord> {
    for (const { key, value } of this.#store.records()) {
      if (key.kind === MessageKind.PrepareCertificate) continue;
      const { instance, message } = decodeFrame(value, this.#hash);
      const certified =
        key.kind === MessageKind.Prepare
          ? joined(value, this.#certificates(instance, key.seq, key.seq).get(key.seq), this.#hash)
          : null;
      yield { instance, seq: key.seq, message: certified ?? message };
    }
  }

  /** The frames that tell a peer the decisions of these slots, without those that the disk cannot read. */
  *history({
    instance,
    first,
    last,
    values = true,
  }: LogRequest): Generator<{ frame: Uint8Array; traffic: Traffic }> {
    for (const kind of values ? SERVED_KINDS : SERVED_PROOF_KINDS) {
      const records = this.#store.range({ instance, kind }, first, last, HISTORY_BYTES_MAX);
      const certificates = this.#certificates(instance, first, kind === MessageKind.Prepare ? last : -1);
      for (const { seq, value } of records) {
        const certified = joined(value, certificates.get(seq), this.#hash);
        const frame = certified === null ? value : encodeFrame(instance, certified);
        yield { frame, traffic: trafficOfLog(instance, kind, seq) };
      }
    }
  }

  /**
   * Turns the records up to the watermarks into history: a restart no longer replays them, and they are kept
   * only for peers that are behind.
   */
  retire(watermarks: readonly Watermark[]): void {
    for (const { instance, seq } of watermarks) {
      const drafts = this.#drafts.get(instance);
      for (const slot of drafts?.keys() ?? []) if (slot <= seq) drafts?.delete(slot);
    }
    this.#store.retire(watermarks);
  }

  /**
   * Notes a Prepare that is about to be logged, and returns whether it certifies the draft that its slot's
   * record holds.
   */
  #followsDraft(instance: InstanceId, seq: SequenceNumber, prepare: Proposal): boolean {
    const drafts = this.#drafts.get(instance) ?? new Map<SequenceNumber, Proposal>();
    this.#drafts.set(instance, drafts);
    const draft = drafts.get(seq);
    drafts.delete(seq);
    if (isDraft(prepare) && (prepare.value?.bytes.length ?? 0) >= SEPARATE_BYTES_MIN)
      drafts.set(seq, prepare.header());
    return draft !== undefined && certifies(prepare, draft);
  }

  /** The separate certificates of some slots. */
  #certificates(
    instance: InstanceId,
    first: SequenceNumber,
    last: SequenceNumber,
  ): Map<SequenceNumber, Uint8Array> {
    const lane = { instance, kind: MessageKind.PrepareCertificate };
    const records = last < first ? [] : this.#store.range(lane, first, last, Number.POSITIVE_INFINITY);
    return new Map(records.map(({ seq, value }) => [seq, value]));
  }
}

/** A stored draft joined with its separate certificate; null if there is no certificate for this frame. */
function joined(frame: Uint8Array, certificate: Uint8Array | undefined, hash: Hash): Proposal | null {
  if (certificate === undefined) return null;
  const header = decodeFrame(certificate, hash).message;
  const draft = decodeFrame(frame, hash).message;
  if (!isPrepare(header) || !isPrepare(draft) || !certifies(header, draft)) return null;
  return new Proposal({ ...header, value: draft.value });
}

function isPrepare(message: Message): message is Proposal {
  return message instanceof Proposal && message.kind === MessageKind.Prepare;
}

function isDraft({ certificate }: Proposal): boolean {
  return certificate.length === 0;
}

/** Whether `prepare` is `draft` with a certificate. */
function certifies(prepare: Proposal, draft: Proposal): boolean {
  const isSame =
    prepare.view === draft.view && prepare.digest === draft.digest && prepare.extension === draft.extension;
  return isSame && isDraft(draft) && !isDraft(prepare);
}
