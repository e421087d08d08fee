import type { Digest, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { RulebookContext } from "@destiny/core/ordering/orderer";
import { type Message, Proposal } from "@destiny/core/wire/peers/messages";
import { Reader } from "@destiny/core/wire/reader";
import { ListedRules } from "../shared/listed-rules.ts";
import { PrimeAcks, PrimeBatch } from "./messages.ts";

interface Row {
  readonly signer: ReplicaId;
  readonly start: number;
  readonly reached: readonly number[];
}

/**
 * The checker's rules for Prime: decided matrices execute in slot order, each executes the batches that a
 * quorum of its rows reports, and a quorum must have acknowledged each of these batches (prime.md 5).
 */
export class MatrixRules extends ListedRules {
  readonly #context: RulebookContext;
  readonly #matrices = new Map<Digest, Uint8Array>();
  readonly #batches = new Map<string, Map<Digest, PrimeBatch>>();
  readonly #voters = new Map<string, Set<ReplicaId>>();
  readonly #eligible: number[];
  #seq: SequenceNumber = 0;

  constructor(context: RulebookContext) {
    super();
    this.#context = context;
    this.#eligible = new Array<number>(context.faults.n).fill(0);
  }

  sent(message: Message, from: ReplicaId): null {
    if (message instanceof Proposal && message.value !== null) {
      this.#matrices.set(message.value.digest, message.value.bytes);
    } else if (message instanceof PrimeBatch) {
      const name = `${message.coordinator} ${message.number}`;
      this.#batches.set(name, (this.#batches.get(name) ?? new Map()).set(message.digest, message));
      if (from === message.coordinator) this.#vote(name, message.digest, from);
    } else if (message instanceof PrimeAcks) {
      for (const { coordinator, number, digest, isCertified } of message.acks) {
        if (!isCertified) this.#vote(`${coordinator} ${number}`, digest, from);
      }
    }
    return null;
  }

  #vote(name: string, digest: Digest, from: ReplicaId): void {
    const key = `${name} ${digest}`;
    this.#voters.set(key, (this.#voters.get(key) ?? new Set()).add(from));
  }

  protected override open(replica: ReplicaId): string | null {
    this.#seq += 1;
    const { n } = this.#context.faults;
    const digest = this.#context.certified(n, this.#seq, replica);
    if (digest === null) return `slot ${this.#seq} is executed, and no quorum stands behind it`;
    const rows = readRows(this.#matrices.get(digest) ?? new Uint8Array(0), n);
    let entry = 0;
    for (let coordinator = 0; coordinator < n; coordinator += 1) {
      for (const name of this.#named(rows, coordinator)) {
        const batch = this.#certified(name, replica);
        if (batch === null) return `batch ${name} is executed, and no quorum has acknowledged it`;
        this.#expect(batch, entry);
        entry += 1;
      }
    }
    return null;
  }

  /** The names ("coordinator number") of one coordinator's batches that execute in the next slot. */
  #named(rows: readonly Row[], coordinator: ReplicaId): readonly string[] {
    const start = rows.find(({ signer }) => signer === coordinator)?.start ?? 0;
    const before = this.#eligible[coordinator] ?? 0;
    const last = Math.max(before, start - 1, this.#namedByQuorum(rows, coordinator));
    this.#eligible[coordinator] = last;
    const first = Math.max(before + 1, start);
    return Array.from({ length: last - first + 1 }, (_, i) => `${coordinator} ${first + i}`);
  }

  #expect({ coordinator, value, assignments }: PrimeBatch, entry: number): void {
    const { digest } = value;
    if (value.bytes.length > 0)
      this.expected.push({ type: "batch", seq: this.#seq, entry, coordinator, digest });
    for (const { client, nonce } of assignments) this.expected.push({ type: "assign", client, nonce });
  }

  /** The highest batch number of a coordinator that a quorum of the matrix's rows reports. */
  #namedByQuorum(rows: readonly Row[], coordinator: ReplicaId): number {
    const numbers = rows.map(({ reached }) => reached[coordinator] ?? 0);
    const isNamed = (number: number): boolean =>
      numbers.filter((other) => other >= number).length >= this.#context.faults.quorum;
    return Math.max(0, ...numbers.filter(isNamed));
  }

  /**
   * The batch with this name that a quorum acknowledged, or null. If the executing replica has not yet sent
   * an acknowledgement for this name, its acknowledgement may still be buffered, and is counted.
   */
  #certified(name: string, replica: ReplicaId): PrimeBatch | null {
    const { quorum } = this.#context.faults;
    const candidates = [...(this.#batches.get(name)?.values() ?? [])];
    const votersOf = ({ digest }: PrimeBatch): ReadonlySet<ReplicaId> =>
      this.#voters.get(`${name} ${digest}`) ?? new Set();
    const hasVoted = candidates.some((batch) => votersOf(batch).has(replica));
    const missing = hasVoted ? 0 : 1;
    return candidates.find((batch) => votersOf(batch).size + missing >= quorum) ?? null;
  }
}

/**
 * Decodes a matrix: a tag, the row count, each coordinator's largest number, then the rows as differences.
 */
function readRows(bytes: Uint8Array, n: number): readonly Row[] {
  if (bytes.length === 0) return [];
  const input = new Reader(bytes.subarray(2));
  const count = input.u32();
  const largest = Array.from({ length: n }, () => input.u48());
  return Array.from({ length: count }, () => {
    const signer = input.u16();
    const start = input.u48();
    const reached = largest.map((number) => {
      const short = input.u8();
      return number - (short < 255 ? short : input.u48());
    });
    input.bytes(bytes.length);
    return { signer, start, reached };
  });
}
