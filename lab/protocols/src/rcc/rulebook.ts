import type { Digest, ReplicaId, SequenceNumber } from "@destiny/core/kernel/ids";
import type { RulebookContext } from "@destiny/core/ordering/orderer";
import { readClient } from "@destiny/core/wire/clients/client-id";
import { type Message, Proposal } from "@destiny/core/wire/peers/messages";
import { fromDigest, Reader, unlessMalformed } from "@destiny/core/wire/reader";
import type { Hash } from "@destiny/core/wire/value";
import { Writer } from "@destiny/core/wire/writer";
import { type Expected, ListedRules } from "../shared/listed-rules.ts";

/**
 * The content of one slot: a batch, which covers one round, or a filler, which has no commands, covers
 * `rounds` rounds and may move clients to other coordinators (rcc.md 2).
 */
interface SlotValue {
  readonly rounds: number;
  readonly isBatch: boolean;
  readonly moves: readonly (Expected & { readonly type: "assign" })[];
}

const FILLER_TAG = 0xffff_ffff;
const HEADER_BYTES = 12;

/**
 * The rulebook of RCC: each round executes the decided values of all instances, shuffled by their digests
 * (rcc.md 3 and 4).
 */
export class RoundRules extends ListedRules {
  readonly #context: RulebookContext;
  readonly #values = new Map<Digest, Uint8Array>();
  /** For each instance, its next slot and the first round that this slot covers. */
  readonly #nextSlots: { seq: SequenceNumber; round: number }[];
  /** The sequence number of the current round in the global order. */
  #seq: SequenceNumber = 0;

  constructor(context: RulebookContext) {
    super();
    this.#context = context;
    this.#nextSlots = Array.from({ length: context.faults.n }, () => ({ seq: 1, round: 1 }));
  }

  /** Records the bytes of each proposed value by digest. */
  sent(message: Message): null {
    const value = message instanceof Proposal ? message.value : null;
    if (value !== null) this.#values.set(value.digest, value.bytes);
    return null;
  }

  protected override open(replica: ReplicaId): string | null {
    this.#seq += 1;
    const round = Math.min(...this.#nextSlots.map((next) => next.round));
    const slots: { coordinator: ReplicaId; digest: Digest; value: SlotValue }[] = [];
    for (const [instance, next] of this.#nextSlots.entries()) {
      if (next.round !== round) continue;
      const digest = this.#context.certified(instance, next.seq, replica);
      if (digest === null) {
        return `round ${this.#seq} is executed, and no quorum stands behind slot ${next.seq} of instance ${instance}`;
      }
      const value = parseSlotValue(this.#values.get(digest) ?? new Uint8Array(0));
      next.seq += 1;
      next.round += value.rounds;
      slots.push({ coordinator: instance, digest, value });
    }
    const filled = slots.filter(({ value }) => value.isBatch || value.moves.length > 0);
    const digests = slots.map(({ digest }) => digest);
    for (const [entry, slot] of shuffle(filled, digests, this.#context.hash).entries()) {
      const { coordinator, digest, value } = slot;
      if (value.isBatch) this.expected.push({ type: "batch", seq: this.#seq, entry, coordinator, digest });
      else this.expected.push(...value.moves);
    }
    return null;
  }
}

function parseSlotValue(bytes: Uint8Array): SlotValue {
  const nothing = { rounds: 1, isBatch: false, moves: [] };
  if (bytes.length === 0) return nothing;
  const input = new Reader(bytes);
  if (bytes.length < 4 || input.u32() !== FILLER_TAG) return { ...nothing, isBatch: true };
  if (bytes.length < HEADER_BYTES) return nothing;
  const rounds = input.u32();
  const count = input.u32();
  if (rounds < 1 || rounds > 1024 || count > 64) return nothing;
  const moves = unlessMalformed(() => readMoves(input, count));
  return moves === null || input.remaining > 0 ? nothing : { rounds, isBatch: false, moves };
}

function readMoves(input: Reader, count: number): SlotValue["moves"] {
  return Array.from({ length: count }, () => {
    const client = readClient(input);
    input.u16();
    const nonce = input.u48();
    input.raw(64);
    return { type: "assign", client, nonce } as const;
  });
}

/**
 * The Fisher-Yates shuffle. Its 32-bit random numbers come from a hash chain that starts with the hash of all
 * `digests`.
 */
function shuffle<Item>(items: readonly Item[], digests: readonly Digest[], hash: Hash): readonly Item[] {
  const order = [...items];
  const all = new Writer(digests.length * 32);
  for (const digest of digests) all.digest(digest);
  let block = fromDigest(hash(all.finish()));
  let used = 0;
  for (let last = order.length - 1; last > 0; last -= 1) {
    if (used === block.length) {
      block = fromDigest(hash(block));
      used = 0;
    }
    const draw = new DataView(block.buffer, block.byteOffset).getUint32(used, true);
    used += 4;
    const other = draw % (last + 1);
    [order[last], order[other]] = [order[other] as Item, order[last] as Item];
  }
  return order;
}
