import { type AgreementProtocol, type InstanceAddress, Verdict } from "../../agreement/agreement.ts";
import { ASSIGNMENTS } from "../../wire/assignments.ts";
import { isWellFormedBatch, requestsOf } from "../../wire/batch.ts";
import type { Check } from "../../wire/check.ts";
import { assignCheck } from "../../wire/client-checks.ts";
import { type AssignRequest, type Message, Proposal } from "../../wire/messages.ts";
import { DecodeError, Reader, unlessMalformed } from "../../wire/reader.ts";
import { type Hash, Value } from "../../wire/value.ts";
import { Writer } from "../../wire/writer.ts";
import { batchChecks, judgeBatch, valueIn } from "../batch-gate.ts";

/** Marks a filler. It takes the place of a batch's request count, which is never this large. */
const MARK = 0xffff_ffff;

/** Maximum rounds that one filler covers, so that a faulty primary cannot exhaust the round numbers. */
export const FILLED_ROUNDS_MAX = 1024;

/** A value without commands, for one or more rounds (rcc.md 2). It may move clients to other coordinators, in the first of them. */
export class Filler {
  readonly rounds: number;
  readonly moves: readonly AssignRequest[];
  /** Whether the bytes are a valid filler. A malformed filler counts as one empty round. */
  readonly wellFormed: boolean;

  constructor(rounds: number, moves: readonly AssignRequest[], wellFormed: boolean) {
    this.rounds = rounds;
    this.moves = moves;
    this.wellFormed = wellFormed;
  }
}

export function encodeFiller(rounds: number, moves: readonly AssignRequest[], hash: Hash): Value {
  const out = new Writer().u32(MARK).u32(rounds);
  ASSIGNMENTS.write(moves, out);
  const value = Value.of(out.finish(), hash);
  value.meaning = new Filler(rounds, moves, true);
  return value;
}

/** The value as a filler, read once; null if it is a batch. */
export function fillerOf(value: Value): Filler | null {
  if (value.meaning instanceof Filler) return value.meaning;
  const { bytes } = value;
  if (bytes.length < 4 || bytes.subarray(0, 4).some((byte) => byte !== 0xff)) return null;
  const filler = parse(bytes);
  value.meaning = filler;
  return filler;
}

/** Whether a value has anything to execute: it is a batch or has moves of clients. */
export function matters(value: Value): boolean {
  const filler = fillerOf(value);
  return filler === null ? value.bytes.length > 0 : filler.moves.length > 0;
}

function parse(bytes: Uint8Array): Filler {
  return (
    unlessMalformed(() => {
      const input = new Reader(bytes);
      input.u32();
      const rounds = input.u32();
      if (rounds < 1 || rounds > FILLED_ROUNDS_MAX) throw new DecodeError("a filler of too many rounds");
      const moves = ASSIGNMENTS.read(input);
      input.end();
      return new Filler(rounds, moves, true);
    }) ?? new Filler(1, [], false)
  );
}

/** Whether backups vote for a fresh proposal: a function of its bytes and its view. A substitute proposes no commands. */
export function judgeContribution(
  { view, value }: Pick<Proposal, "view" | "value">,
  n: number,
  hash: Hash,
): Verdict {
  if (value === null) return Verdict.Fault;
  const filler = fillerOf(value);
  if (filler !== null) {
    const valid = filler.wellFormed && filler.moves.every((move) => move.valid === true);
    return valid ? Verdict.Accept : Verdict.Fault;
  }
  if (view % n !== 0 && requestsOf(value, hash).length > 0) return Verdict.Fault;
  return isWellFormedBatch(value, hash) ? judgeBatch(value, hash) : Verdict.Fault;
}

/** What must hold for a message of an instance: its protocol's checks, and the signatures of clients in the value. */
export function contributionChecks(
  protocol: AgreementProtocol,
  address: InstanceAddress,
  message: Message,
): readonly Check[] | null {
  const value = valueIn(message);
  const filler = value === null ? null : fillerOf(value);
  if (filler === null) return batchChecks(protocol, address, message, address.hash);
  const checks = protocol.checks(address, message);
  if (checks === null || (message instanceof Proposal && message.evidence.length > 0)) return null;
  return [...checks, ...filler.moves.filter(({ valid }) => valid === null).map(assignCheck)];
}
