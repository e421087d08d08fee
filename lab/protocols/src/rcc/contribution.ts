import { type AgreementProtocol, type InstanceAddress, Verdict } from "@destiny/core/agreement/agreement";
import { areValidMoves, batchChecks, judgeBatch, valueIn } from "@destiny/core/ordering/batch-validity";
import type { Check } from "@destiny/core/wire/check";
import { assignCheck } from "@destiny/core/wire/clients/client-checks";
import { ASSIGNMENTS } from "@destiny/core/wire/peers/assignments";
import { requestsOf } from "@destiny/core/wire/peers/batch";
import { type AssignRequest, type Message, Proposal } from "@destiny/core/wire/peers/messages";
import { DecodeError, Reader, unlessMalformed } from "@destiny/core/wire/reader";
import { type Hash, Value } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";

/** The first four bytes of a filler. A batch has its request count there, which is never this large. */
const MARK = 0xffff_ffff;

/** Maximum rounds that one filler covers, so that a faulty primary cannot exhaust the round numbers. */
export const FILLED_ROUNDS_MAX = 1024;

/**
 * A value without commands, by which an instance skips one or more rounds (rcc.md 2). A filler may carry
 * `moves`: clients' requests for another coordinator, which execute in the filler's first round.
 */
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

/** Decodes the filler in a value and caches the result in the value. Returns null if the value is a batch. */
export function fillerOf(value: Value): Filler | null {
  if (value.meaning instanceof Filler) return value.meaning;
  const { bytes } = value;
  if (bytes[0] !== 0xff || bytes[1] !== 0xff || bytes[2] !== 0xff || bytes[3] !== 0xff) return null;
  const filler = parse(bytes);
  value.meaning = filler;
  return filler;
}

/** Whether a value has anything to execute: a non-empty batch, or a filler with reassignment requests. */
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

/**
 * Decides whether backups vote for a new proposal. The verdict depends only on the proposal's bytes and view,
 * so correct replicas agree. Replica i is the primary of instance i in the views that are multiples of n. In
 * other views the primary is a substitute, which must not propose commands.
 */
export function judgeContribution(
  { view, value }: Pick<Proposal, "view" | "value">,
  n: number,
  hash: Hash,
): Verdict {
  if (value === null) return Verdict.Fault;
  const filler = fillerOf(value);
  if (filler !== null) {
    const valid = filler.wellFormed && areValidMoves(filler.moves);
    return valid ? Verdict.Accept : Verdict.Fault;
  }
  if (view % n !== 0 && requestsOf(value, hash).length > 0) return Verdict.Fault;
  return judgeBatch(value, hash);
}

/**
 * The checks that authenticate a message of an instance: those of the agreement protocol, and the clients'
 * signatures in the message's value. Returns null if the message is invalid.
 */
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
