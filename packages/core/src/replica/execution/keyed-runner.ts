import type { Rules } from "../../kernel/rules.ts";
import { encodeOperation, OperationKind } from "../../service/interface/operation.ts";
import type { ServiceTraits } from "../../service/interface/service-traits.ts";
import { decodeOutcome, encodeOutcome, type Outcome, OutcomeCode } from "../../wire/clients/reply.ts";
import { isUserOrOrganisation } from "../../wire/clients/user-id.ts";
import { Reader, unlessMalformed } from "../../wire/reader.ts";
import { encodeUtf8 } from "../../wire/utf8.ts";
import type { Hash } from "../../wire/value.ts";
import { Writer } from "../../wire/writer.ts";
import { CallMark } from "../state/idempotency/call-mark.ts";
import type { KeyTable } from "../state/idempotency/key-table.ts";
import {
  decodeKeyedCommand,
  KEY_DIGEST_BYTES,
  type KeyedCommand,
} from "../state/idempotency/keyed-command.ts";
import { decodeNote, isNote, type NoteOperation } from "../state/idempotency/note.ts";
import { KEY_LIMITS } from "../state/retention/key-limits.ts";
import type { InvocationOptions, Occasion } from "./invocation/occasion.ts";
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

interface Context extends Pick<InvocationOptions, "clientPolicy"> {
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
  readonly #policy: Context["clientPolicy"];

  constructor(table: KeyTable, time: Time, { hash, traits, clientPolicy, rules }: Context) {
    this.#rules = rules;
    this.#policy = clientPolicy;
    this.#traits = traits;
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
    if (isNote(operation)) return this.#runNote(operation, occasion, areDisksFull);
    const isForReceipt = operation[0] === OperationKind.Receipt;
    const command = this.#commandOf(operation, isForReceipt);
    if (command === null) return { ok: false, code: OutcomeCode.Malformed };
    const { key, body } = command;
    const own = { identity: occasion.caller, key };
    const mark = new CallMark(command, isForReceipt, this.#hash);
    for (const each of [own, ...command.former]) {
      const record = this.#table.get(each);
      if (record !== undefined) return repeatOf(record, mark, each === own);
    }
    const refusal = this.#refusalOf(command.notAfter, occasion, areDisksFull);
    if (refusal !== undefined) return refusal;

    const plain = encodeOperation(OperationKind.Command, body);
    const outcome = execute(isForReceipt ? encodeOperation(OperationKind.Receipt, plain) : plain);
    if (outcome === null || this.#traits.isTemporary(outcome, body)) return outcome;
    const repeated = encodeOutcome({ ...outcome, first: occasion });
    const digest = mark.after(outcome);
    const record = Writer.pooled(digest.length + repeated.length)
      .digest(digest)
      .raw(repeated);
    this.#table.add(own, record.finish(), command);
    const { seq, entry } = occasion;
    return command.asksPosition ? { ...outcome, first: { seq, entry, isNew: true } } : outcome;
  }

  #runNote(operation: Uint8Array, occasion: Occasion, areDisksFull: boolean): Outcome | null {
    const note = unlessMalformed(() => decodeNote(operation));
    if (note === null || !this.#time.isAvailable) return { ok: false, code: OutcomeCode.Malformed };
    const colleagues = encodeUtf8(JSON.stringify(this.#colleaguesOf(note, occasion)));
    const digest = this.#hash(new Writer(64).raw(note.key).raw(colleagues).finish());
    const key = new Writer(32).digest(digest).finish().subarray(0, KEY_DIGEST_BYTES);
    const stored = this.#table.note(key);
    if (stored.length > 0 || note.content.length === 0) return { ok: true, result: stored };
    const refusal = this.#refusalOf(Number.POSITIVE_INFINITY, occasion, areDisksFull);
    if (refusal !== undefined) return refusal;

    const result = new Uint8Array(note.content);
    this.#table.add({ identity: occasion.caller, key }, result, { keepSeconds: KEY_LIMITS.noteSeconds });
    return { ok: true, result };
  }

  /** Names those who share a note: an organisation's users with one of the roles, the keys of one name, or the caller alone. */
  #colleaguesOf({ roles }: NoteOperation, { caller, user }: Occasion): readonly string[] {
    if (user?.roles.some((role) => roles.includes(role))) return ["users", user.organisation, ...roles];
    const name = user ? undefined : this.#policy?.names?.get(caller);
    return name === undefined ? ["caller", caller] : ["keys", name];
  }

  /** Null if the command is malformed, or the cluster has no agreed time. */
  #commandOf(operation: Uint8Array, isForReceipt: boolean): KeyedCommand | null {
    const command = unlessMalformed(() => decodeKeyedCommand(operation.subarray(isForReceipt ? 1 : 0)));
    // A command may ask for a receipt or for its position, but not for both.
    if (command?.asksPosition && isForReceipt) return null;
    if (command?.staysAsSpare && !this.#rules.spareKeys) return null;
    // A user's keys have no secret salt, so anybody could guess them and get their outcomes.
    if (command?.former.some(({ identity }) => isUserOrOrganisation(identity))) return null;
    return this.#time.isAvailable ? command : null;
  }

  /** Undefined if the command may execute. */
  #refusalOf(
    notAfter: number,
    { caller, time }: Occasion,
    areDisksFull: boolean,
  ): Outcome | null | undefined {
    if (areDisksFull && this.#table.usage.bytes >= KEY_LIMITS.bytesOnFullDisksMax) return DISKS_FULL;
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
