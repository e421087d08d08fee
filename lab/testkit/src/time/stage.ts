import { FaultModel } from "@destiny/core/kernel/fault-model";
import { present } from "@destiny/core/kernel/invariant";
import { defaultParameters, type Parameters } from "@destiny/core/parameters";
import { TreeForm } from "@destiny/core/replica/checkpoints/forms/tree-form";
import type { TreeSnapshot } from "@destiny/core/replica/checkpoints/transfer/tree-snapshot";
import {
  createExecutionState,
  type ExecutionState,
  type ExecutionStateOptions,
} from "@destiny/core/replica/execution/execution-state";
import type { Service } from "@destiny/core/service/interface/service";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { Request } from "@destiny/core/wire/clients/request";
import type { Epoch } from "@destiny/core/wire/members/handover";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { type BatchReading, batchReadingFields, subjectOf } from "@destiny/core/wire/peers/batch-reading";
import { type ClockReading, encodeReading } from "@destiny/core/wire/peers/clock-reading";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { Diary, textsOf } from "./diary.ts";

/** The key of the client or host with this name. */
export const keyOf = (name: string): string => name.padEnd(32, ".");

/** An authentic request of the client with this name. */
export function request(name: string, timestamp: number, operations: readonly Uint8Array[]): Request {
  const made = Request.create(
    { client: keyOf(name), timestamp, operations },
    digestOf,
    () => new Uint8Array(64),
  );
  made.valid = true;
  return made;
}

/** A host's reading of its clock for a batch of these requests. */
export function readingFor(
  requests: readonly Request[],
  host: string,
  clock: number,
  fields: Partial<BatchReading> = {},
): Request {
  const reading = { epoch: 0, clock, elapsed: clock, subject: subjectOf(requests, digestOf), ...fields };
  return request(host, 0, batchReadingFields(keyOf(host), reading).operations);
}

/** The requests, and two readings that give them this time. */
export function timed(clock: number, ...requests: Request[]): Request[] {
  return [...requests, ...["host 0", "host 1"].map((host) => readingFor(requests, host, clock))];
}

/** The pages of a checkpoint, and the nodes of its tree from the id 1 on, all in Base64. */
interface SavedState {
  readonly pages: readonly string[];
  readonly nodes: readonly string[];
}

function storeOf(nodes: SavedState["nodes"] = []): MemoryNodes {
  const store = Object.assign(new MemoryNodes(), { end: nodes.length + 1 });
  for (const [index, text] of nodes.entries()) store.write(index + 1, Buffer.from(text, "base64"));
  return store;
}

interface StageOptions {
  readonly clientsMax?: number;
  /** The stage's diary if absent. */
  readonly service?: Service;
  /**
   * The stage whose state this one continues, and the epoch that begins. Without an epoch, the state is
   * loaded as after a restart.
   */
  readonly after?: Stage;
  /** A stored checkpoint, which takes the place of `after`. */
  readonly saved?: SavedState;
  readonly epoch?: Pick<Epoch, "number" | "slotsBefore" | "restoredAt">;
  readonly overrides?: Partial<ExecutionStateOptions>;
}

/** The execution state of a cluster of three, without replicas. The hosts are named `host 0` to `host 2`. */
export class Stage {
  readonly diary: Diary = new Diary();
  readonly failures: string[] = [];
  readonly options: ExecutionStateOptions;
  readonly state: ExecutionState;
  /** Has the nodes of all checkpoints, with consecutive ids from 1 on. */
  readonly store: MemoryNodes;
  readonly #nodes: HotNodes;
  readonly #form: TreeForm;
  #seq = 0;
  #timestamp = 0;

  constructor(parameters: Partial<Parameters> = {}, options: StageOptions = {}) {
    const { clientsMax = 100_000, service = this.diary, after, saved, epoch } = options;
    this.options = {
      self: 0,
      replies: "plain",
      hash: digestOf,
      service,
      explainsFailures: true,
      faults: FaultModel.hybrid(3),
      parameters: defaultParameters(3, parameters),
      clientPolicy: { type: "anyone", clientsMax },
      hostKeys: ["host 0", "host 1", "host 2"].map(keyOf),
      epoch: epoch && { ...epoch, administrators: { keys: [], threshold: 1 } },
      isPartitioned: () => false,
      push: () => undefined,
      onScheduledFailure: (_, outcome) => void this.failures.push(outcome.ok ? "" : (outcome.text ?? "")),
      ...options.overrides,
    };
    this.state = createExecutionState(this.options);
    this.store = after?.store ?? storeOf(saved?.nodes);
    this.#nodes = after === undefined ? new HotNodes(digestOf, this.store) : after.#nodes;
    this.#form = new TreeForm(this.#nodes, this.state);
    if (after !== undefined) {
      this.#seq = after.#seq;
      this.#timestamp = after.#timestamp;
    }
    const pages = after?.checkpoint().pages ?? saved?.pages.map((text) => Buffer.from(text, "base64"));
    if (pages === undefined) return;
    const restore = (): void => void this.#form.restore(pages);
    if (epoch === undefined) restore();
    else this.state.enterEpoch(restore);
  }

  /** The last slot that has executed. */
  get seq(): number {
    return this.#seq;
  }

  /** Takes a checkpoint. */
  checkpoint(): { readonly root: string; readonly pages: Uint8Array[]; readonly snapshot: TreeSnapshot } {
    const taken = present(
      this.#form.take(new Uint8Array(0)).advance(Number.POSITIVE_INFINITY),
      "a checkpoint",
    );
    return { root: taken.root, pages: taken.saved.pages.map(({ bytes }) => bytes), snapshot: taken.snapshot };
  }

  /** Executes an entry, and returns the results of each reply in it. */
  execute(...requests: Request[]): (readonly Uint8Array[])[] {
    this.#seq += 1;
    const delivery = { seq: this.#seq, entry: 0, coordinator: 0, value: encodeBatch(requests, digestOf) };
    return (this.state.executor.execute(delivery)?.answered ?? []).map(({ reply }) => reply?.results ?? []);
  }

  /** Executes an entry, and returns the texts of the replies in it. */
  run(...requests: Request[]): string[][] {
    return this.execute(...requests).map(textsOf);
  }

  reading(name: string, clock: number, fields: Partial<ClockReading> = {}): Request {
    this.#timestamp += 1;
    return request(name, this.#timestamp, [
      encodeReading({ round: this.state.time.round, clock, ...fields }),
    ]);
  }

  /** Two equal readings, which end the round. */
  readings(clock: number, elapsed?: number): Request[] {
    return ["host 0", "host 1"].map((host) => this.reading(host, clock, { elapsed }));
  }

  /** Ends the round. */
  agree(clock: number): string[][] {
    return this.run(...this.readings(clock));
  }
}
