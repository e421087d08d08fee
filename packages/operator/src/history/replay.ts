import type { Digest, SequenceNumber } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { savedTree, TreeForm } from "@destiny/core/replica/checkpoints/forms/tree-form";
import {
  createExecutionState,
  type ExecutionState,
  type ExecutionStateOptions,
} from "@destiny/core/replica/execution/execution-state";
import type { ExecutedRequest } from "@destiny/core/replica/execution/executor";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { toHex } from "@destiny/core/wire/hex";
import {
  type CheckpointRecord,
  type EntryRecord,
  type HistoryRecord,
  shortChecksumsOf,
} from "@destiny/node/host/history/records";
import {
  checksumsOf,
  describeOperation,
  describeOperations,
  describeResult,
} from "@destiny/node/host/replay/replay-check";
import type { Finding } from "./finding.ts";
import type { ReplayNodes } from "./replay-nodes.ts";

const EMPTY_ORDERER_PART: Uint8Array = new Uint8Array(0);
const LIKELY_CAUSES_TEXT = "The service is not the one that the replicas ran, or is not deterministic.";
const AFTER_EDIT_TEXT =
  "If a collection has got a schema without a new version, begin at a later export with --from.";

export type ReplayOptions = Omit<ExecutionStateOptions, "self" | "replies" | "push" | "onResults">;

/**
 * The state with which a replay begins if it does not begin with the initial state. The state's tree is
 * already in the replay's node store.
 */
export interface ReplayStart {
  /** The last slot that the state includes. */
  readonly slot: SequenceNumber;
  readonly rootId: number;
  /** Whether an epoch begins with this state. */
  readonly opensEpoch: boolean;
}

/**
 * Executes the records of a history as a replica does, and compares the roots of the results and of the state
 * with the recorded ones.
 */
export class Replay {
  readonly #nodes: ReplayNodes;
  readonly #nodeCache: HotNodes;
  #state: ExecutionState;
  #treeForm: TreeForm;
  #executedRequests: readonly ExecutedRequest[] = [];
  #lastCheckpointSlot: SequenceNumber;
  #checkpointCount = 0;
  #commandsBefore = 0;

  constructor(options: ReplayOptions, nodes: ReplayNodes, start: ReplayStart | null = null) {
    this.#nodes = nodes;
    this.#nodeCache = new HotNodes(options.hash, nodes);
    this.#lastCheckpointSlot = start?.slot ?? 0;
    [this.#state, this.#treeForm] = this.#open(options, start);
  }

  get state(): ExecutionState {
    return this.#state;
  }

  /** The root of the tree at the last checkpoint, or after {@link hashTree}. */
  get rootId(): number {
    return present(this.#treeForm.saved?.id, "a hashed tree");
  }

  get commands(): number {
    return this.#commandsBefore + this.#state.executor.commands;
  }

  /** The slot in which the epoch has ended; null before the end. */
  get finalSlot(): SequenceNumber | null {
    return this.#state.epoch.finalSlot;
  }

  /** The digest of the change that is pending, or that has ended the epoch. */
  get change(): Digest | undefined {
    return this.#state.epoch.pending?.digest;
  }

  /** The slot of the last checkpoint whose root was equal, and the number of such checkpoints. */
  get checkpoints(): { readonly last: number; readonly count: number } {
    return { last: this.#lastCheckpointSlot, count: this.#checkpointCount };
  }

  /**
   * Executes a record whose clients' signatures have been checked. Returns the difference, if there is one.
   */
  apply(record: HistoryRecord): Finding | null {
    if (record.type === "entry") return this.#execute(record);
    if (record.type === "checkpoint") return this.#compareCheckpoint(record);
    if (record.type === "assignment") this.#state.executor.assign(record.request);
    return null;
  }

  /** Writes all changes to the tree, and returns the tree's digest. */
  hashTree(): Digest {
    this.#rootWith(EMPTY_ORDERER_PART);
    return present(this.#treeForm.saved?.digest ?? undefined, "a hashed tree");
  }

  /** Begins the next epoch on the tree that {@link hashTree} has written. */
  enter(options: ReplayOptions): void {
    const { rootId } = this;
    this.#commandsBefore = this.commands;
    [this.#state, this.#treeForm] = this.#open(options, { rootId, opensEpoch: true });
  }

  #open(options: ReplayOptions, start: Omit<ReplayStart, "slot"> | null): [ExecutionState, TreeForm] {
    const state = createExecutionState({
      ...options,
      // `self` and `replies` only decide who sends replies, and a replay sends none.
      self: 0,
      replies: "proven",
      push: () => undefined,
      onResults: (_, executed) => {
        this.#executedRequests = executed;
      },
    });
    const form = new TreeForm(this.#nodeCache, state);
    if (start === null) return [state, form];
    const { pages } = savedTree(EMPTY_ORDERER_PART, start.rootId, { end: this.#nodeCache.end, dropped: [] });
    const restore = (): void => void form.restore(pages.map(({ bytes }) => bytes));
    if (start.opensEpoch) state.enterEpoch(restore);
    else restore();
    return [state, form];
  }

  #rootWith(part: Uint8Array): Digest {
    const taken = present(this.#treeForm.take(part).advance(Number.POSITIVE_INFINITY), "a whole checkpoint");
    this.#nodes.drop(taken.saved.nodes?.dropped ?? []);
    return taken.root;
  }

  #execute(record: EntryRecord): Finding | null {
    const root = this.#state.executor.execute(record)?.root ?? null;
    this.#treeForm.writeEarly(Number.POSITIVE_INFINITY);
    return root === record.root ? null : describeDifference(record, this.#executedRequests);
  }

  #compareCheckpoint({ seq, part, root }: CheckpointRecord): Finding | null {
    if (this.#rootWith(part) !== root) {
      const message =
        "The state after this slot is not the certified one, although all results are. " +
        `A command in the slots ${this.#lastCheckpointSlot + 1} to ${seq} has changed the state or emitted events differently` +
        `${this.#lastCheckpointSlot === 0 ? ", or the initial state differs" : ""}. ${LIKELY_CAUSES_TEXT} ${AFTER_EDIT_TEXT}`;
      return { kind: "state", message, slot: seq };
    }
    this.#lastCheckpointSlot = seq;
    this.#checkpointCount += 1;
    return null;
  }
}

function describeDifference(record: EntryRecord, executed: readonly ExecutedRequest[]): Finding {
  const place = { kind: "result", slot: record.seq, entry: record.entry } as const;
  const commands = executed.flatMap(({ request, results }) => {
    const { operations } = request;
    return results.map((result, index) => ({ request, index, result, operation: operations[index] }));
  });
  const checksums = shortChecksumsOf(checksumsOf(executed));
  const found = commands[checksums.findIndex((byte, at) => byte !== record.checksums[at]) >> 1];
  if (checksums.length !== record.checksums.length || found?.operation === undefined) {
    const among = describeOperations(executed.flatMap(({ request }) => request.operations));
    const counts = `${commands.length} commands have results, and ${record.checksums.length / 2} had at the replicas`;
    return {
      ...place,
      message: `The results of ${among} are not the certified ones: ${counts}. ${LIKELY_CAUSES_TEXT}`,
    };
  }
  const { request, index, operation, result } = found;
  const client = toHex(request.identity);
  const text = describeOperation(operation);
  const message = `A result is not the certified one: ${text} of the client ${client} ${describeResult(result)}. ${LIKELY_CAUSES_TEXT}`;
  return { ...place, message, command: { client, timestamp: request.timestamp, index, text } };
}
