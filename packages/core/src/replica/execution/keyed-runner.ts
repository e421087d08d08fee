import type { Rules } from "../../kernel/rules.ts";
import { encodeOperation, OperationKind } from "../../service/interface/operation.ts";
import type { ServiceTraits } from "../../service/interface/service-traits.ts";
import { Reader, unlessMalformed } from "../../wire/reader.ts";
import { decodeOutcome, encodeOutcome, type Outcome, OutcomeCode } from "../../wire/reply.ts";
import { isUserOrOrganisation } from "../../wire/user-id.ts";
import type { Hash } from "../../wire/value.ts";
import { Writer } from "../../wire/writer.ts";
import { CallMark } from "../state/idempotency/call-mark.ts";
import type { KeyTable } from "../state/idempotency/key-table.ts";
import { decodeKeyedCommand, type KeyedCommand } from "../state/idempotency/keyed-command.ts";
import { KEY_LIMITS } from "../state/retention/key-limits.ts";
import type { Occasion } from "./invocation/running-invocation.ts";
import type { AgreedTime } from "./time/agreed-time.ts";

/**
 * The text of the outcome `KeyReused` if a former identity has got the receipt. No receipt may name another
 * caller for that call.
 */
export const FORMER_RECEIPT = "a former identity has the receipt";

const DISKS_FULL: Outcome = {
  ok: false,
  code: OutcomeCode.QuotaExceeded,
  text: "the replicas' disks have no room for idempotency keys: delete data without such a key, or give the replicas more disk space",
};

interface Context {
  readonly hash: Hash;
  readonly traits: ServiceTraits;
  readonly rules: Rules;
}

type Time = Pick<AgreedTime, "isAvailable" | "now" | "serviceTime">;

/** Whether the operation is a command with an idempotency key, or asks for the receipt of one. */
export function isKeyed(operation: Uint8Array): boolean {
  return operation[operation[0] === OperationKind.Receipt ? 1 : 0] === OperationKind.Keyed;
}

/** Whether the replicas have refused a command because of its idempotency key. */
export function isKeyRefusal(outcome: Outcome): boolean {
  return !outcome.ok && outcome.code >= OutcomeCode.KeyReused && outcome.code <= OutcomeCode.AttemptTooOld;
}

/**
 * Executes a command with an idempotency key unless the key has a record, and records the outcome in the same
 * step.
 */
export class KeyedRunner {
  readonly #table: KeyTable;
  readonly #time: Time;
  readonly #hash: Hash;
  readonly #traits: ServiceTraits;
  readonly #rules: Rules;

  constructor(table: KeyTable, time: Time, { hash, traits, rules }: Context) {
    this.#traits = traits;
    this.#rules = rules;
    this.#table = table;
    this.#time = time;
    this.#hash = hash;
  }

  /**
   * Runs an operation for which {@link isKeyed} holds. `execute` gets the operation without its key. Both
   * return null if the operation must wait for the agreed time.
   */
  run(
    operation: Uint8Array,
    occasion: Occasion,
    areDisksFull: boolean,
    execute: (plain: Uint8Array) => Outcome | null,
  ): Outcome | null {
    const isForReceipt = operation[0] === OperationKind.Receipt;
    const command = this.#commandOf(operation, isForReceipt);
    if (command === null) return { ok: false, code: OutcomeCode.Malformed };
    const { key, body } = command;
    const own = { identity: occasion.caller, key };
    const mark = new CallMark(command, isForReceipt, this.#hash, this.#rules.sharedKeyedCalls);
    for (const each of [own, ...command.former]) {
      const record = this.#table.get(each);
      if (record !== undefined) return repeatOf(record, mark, each === own);
    }
    if (areDisksFull && this.#table.usage.bytes >= KEY_LIMITS.bytesOnFullDisksMax) return DISKS_FULL;
    const refusal = this.#refusalOf(command, occasion);
    if (refusal !== undefined) return refusal;

    const plain = encodeOperation(OperationKind.Command, body);
    const outcome = execute(isForReceipt ? encodeOperation(OperationKind.Receipt, plain) : plain);
    if (outcome === null || this.#traits.isTemporary(outcome, body)) return outcome;
    const repeated = encodeOutcome({ ...outcome, first: occasion });
    const digest = mark.after(outcome);
    const record = Writer.pooled(digest.length + repeated.length)
      .digest(digest)
      .raw(repeated);
    this.#table.add(own, record.finish(), command.keepSeconds);
    const { seq, entry } = occasion;
    return command.asksPosition ? { ...outcome, first: { seq, entry, isNew: true } } : outcome;
  }

  /** Null if the command is malformed, or needs what this cluster lacks. */
  #commandOf(operation: Uint8Array, isForReceipt: boolean): KeyedCommand | null {
    const command = unlessMalformed(() => decodeKeyedCommand(operation.subarray(isForReceipt ? 1 : 0)));
    // Earlier libraries would take the receipt of a success with a position for that of a failure.
    if (command?.asksPosition && (isForReceipt || !this.#rules.keyedPositions)) return null;
    // A user's keys have no secret salt, so anybody could guess them and get their outcomes.
    if (this.#rules.certifiedUsers && command?.former.some(({ identity }) => isUserOrOrganisation(identity)))
      return null;
    return this.#time.isAvailable ? command : null;
  }

  /** Undefined if the command may execute. */
  #refusalOf({ notAfter }: KeyedCommand, { caller, time }: Occasion): Outcome | null | undefined {
    const { now, serviceTime } = this.#time;
    if (now > notAfter) return { ok: false, code: OutcomeCode.AttemptTooOld, text: String(now) };
    if (this.#table.hasRoom(caller)) return undefined;
    // The last round may be long ago, and the seconds must count from the present.
    if (time === null) return null;
    const text = String(this.#table.secondsUntilRoom(caller, serviceTime));
    return { ok: false, code: OutcomeCode.KeysFull, text };
  }
}

function repeatOf(record: Uint8Array, mark: CallMark, isOwn: boolean): Outcome {
  const input = new Reader(record);
  if (!mark.repeats(input.digest())) return { ok: false, code: OutcomeCode.KeyReused };
  const outcome = decodeOutcome(input.raw(input.remaining));
  if (isOwn || outcome.stamp === undefined) return outcome;
  return { ok: false, code: OutcomeCode.KeyReused, text: FORMER_RECEIPT };
}
