import { setTimeout } from "node:timers/promises";
import { atMinimumRate, type MinimumRate } from "@destiny/client/attachments/minimum-rate";
import { type ObjectName, ObjectVerifier } from "@destiny/client/attachments/object";
import { FOR_GOOD } from "@destiny/client/attachments/transfer-messages";
import { TransferError, type Transfers } from "@destiny/client/attachments/transfers";
import type { FaultModel } from "@destiny/core/kernel/fault-model";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { toHex } from "@destiny/core/wire/hex";
import { ExportError } from "@destiny/node/host/export/format";
import { AbsentAttachment, EndedAttachment } from "./exported-attachments.ts";

const ROUND_PAUSE_MILLIS = 1_000;

/** Too few replicas answer for an attachment. Another replica's state would not help. */
export class UnreachedAttachment extends ExportError {}

interface FetcherOptions {
  readonly transfers: Pick<Transfers, "get">;
  readonly faults: FaultModel;
  readonly first: ReplicaId;
  /** Every replica is asked once in each round. */
  readonly rounds: readonly MinimumRate[];
  readonly signal: AbortSignal;
}

/** A replica that does not yet know the key as an auditor's refuses it like a client, by an older state. */
function mayLag({ position = FOR_GOOD }: TransferError): boolean {
  return position.seq < FOR_GOOD.seq;
}

/** Fetches the attachments of an export, each from whichever replica has it. */
export class AttachmentFetcher {
  readonly #options: FetcherOptions;
  /** The replica that is asked first, because it has given the last attachment. */
  #first: ReplicaId;

  constructor(options: FetcherOptions) {
    this.#options = options;
    this.#first = options.first;
  }

  /** As `AttachmentSupply.piecesOf`. Faulty replicas alone cannot make an attachment count as absent. */
  async *piecesOf(name: ObjectName): AsyncGenerator<Uint8Array> {
    const { faults, rounds, signal } = this.#options;
    const place = { from: 0, verifier: new ObjectVerifier(name), signal };
    let failures: TransferError[] | null = [];
    const count = (fault: string): number =>
      failures?.filter((each) => each.fault === fault && !mayLag(each)).length ?? 0;
    for (const [round, rate] of rounds.entries()) {
      if (round > 0) await setTimeout(ROUND_PAUSE_MILLIS);
      failures = yield* this.#round(name, place, rate);
      if (failures === null) return;
      if (count("unknown") >= faults.oneCorrect)
        throw new EndedAttachment("it was erased or has expired while the export ran");
      if (count("missing") === faults.n) break;
    }
    const reasons = failures.map(({ message }) => message).join("; ");
    // One lost attachment must not prevent all later backups.
    if (count("missing") + count("unknown") >= faults.available) throw new AbsentAttachment(reasons);
    throw new UnreachedAttachment(`no replica has given the attachment ${toHex(name.id)}: ${reasons}`);
  }

  /** Each replica continues where the last one has failed. Returns null once the object is whole. */
  async *#round(
    name: ObjectName,
    place: { from: number },
    rate: MinimumRate,
  ): AsyncGenerator<Uint8Array, TransferError[] | null> {
    const { transfers, faults } = this.#options;
    const first = this.#first;
    const failures: TransferError[] = [];
    while (failures.length < faults.n) {
      const replica = (first + failures.length) % faults.n;
      try {
        const pieces = transfers.get(replica, name, { ...place, patienceMillis: 2 * rate.lagMillis });
        for await (const piece of atMinimumRate(replica, pieces, rate)) {
          place.from += 1;
          yield piece;
        }
        this.#first = replica;
        return null;
      } catch (error) {
        if (!(error instanceof TransferError)) throw error;
        failures.push(error);
      }
    }
    return failures;
  }
}
