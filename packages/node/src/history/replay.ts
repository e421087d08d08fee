import { present } from "@destiny/core/kernel/invariant";
import { createExecutionState, type ExecutionStateOptions } from "@destiny/core/replica/execution-state";
import type { ExecutedRequest, Executor } from "@destiny/core/replica/executor";
import { TreeForm } from "@destiny/core/replica/tree-form";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { fromDigest } from "@destiny/core/wire/reader";
import { checksumsOf, describeAll, describeOperation, describeResult } from "../host/replay-check.ts";
import type { Finding } from "./finding.ts";
import { type CheckpointRecord, type EntryRecord, type HistoryRecord, shortChecksumsOf } from "./records.ts";
import type { ScratchNodes } from "./scratch-nodes.ts";

const CAUSES = "The service is not the one that the replicas ran, or is not deterministic.";

export type ReplayOptions = Omit<ExecutionStateOptions, "self" | "replies" | "push" | "onResults">;

/** Executes the records of a history as a replica does, and compares the roots of the results and of the state with the recorded ones. */
export class Replay {
  readonly #executor: Executor;
  readonly #form: TreeForm;
  readonly #nodes: ScratchNodes;
  #executed: readonly ExecutedRequest[] = [];
  #checkpoint = 0;
  #checkpoints = 0;

  constructor(options: ReplayOptions, nodes: ScratchNodes) {
    const state = createExecutionState({
      ...options,
      // These two decide only who sends replies.
      ...{ self: 0, replies: "proven" },
      push: () => undefined,
      onResults: (_, executed) => {
        this.#executed = executed;
      },
    });
    this.#executor = state.executor;
    this.#nodes = nodes;
    this.#form = new TreeForm(new HotNodes(options.hash, nodes), state);
  }

  get commands(): number {
    return this.#executor.commands;
  }

  /** The slot of the last checkpoint whose root was equal, and the number of such checkpoints. */
  get checkpoints(): { readonly last: number; readonly count: number } {
    return { last: this.#checkpoint, count: this.#checkpoints };
  }

  /** Executes a record whose clients' signatures have been checked. Returns the difference, if there is one. */
  apply(record: HistoryRecord): Finding | null {
    if (record.type === "entry") return this.#execute(record);
    if (record.type === "checkpoint") return this.#take(record);
    if (record.type === "assignment") this.#executor.assign(record.request);
    return null;
  }

  #execute(record: EntryRecord): Finding | null {
    const root = this.#executor.execute(record)?.root ?? null;
    this.#form.relieve(Number.POSITIVE_INFINITY);
    return root === record.root ? null : describeDifference(record, this.#executed);
  }

  #take({ seq, part, root }: CheckpointRecord): Finding | null {
    const taken = present(this.#form.take(part).advance(Number.POSITIVE_INFINITY), "a whole checkpoint");
    this.#nodes.drop(taken.saved.nodes?.dropped ?? []);
    if (taken.root !== root) {
      const message =
        "The state after this slot is not the certified one, although all results are. " +
        `A command in the slots ${this.#checkpoint + 1} to ${seq} has changed the state or emitted events differently` +
        `${this.#checkpoint === 0 ? ", or the initial state differs" : ""}. ${CAUSES}`;
      return { kind: "state", message, slot: seq };
    }
    this.#checkpoint = seq;
    this.#checkpoints += 1;
    return null;
  }
}

function describeDifference(record: EntryRecord, executed: readonly ExecutedRequest[]): Finding {
  const place = { kind: "result", slot: record.seq, entry: record.entry } as const;
  const commands = executed.flatMap(({ request, results }) =>
    results.map((result, index) => ({ request, index, result, operation: request.operations[index] })),
  );
  const checksums = shortChecksumsOf(checksumsOf(executed));
  const found = commands[checksums.findIndex((byte, at) => byte !== record.checksums[at]) >> 1];
  if (checksums.length !== record.checksums.length || found?.operation === undefined) {
    const among = describeAll(executed.flatMap(({ request }) => request.operations));
    const counts = `${commands.length} commands have results, and ${record.checksums.length / 2} had at the replicas`;
    return { ...place, message: `The results of ${among} are not the certified ones: ${counts}. ${CAUSES}` };
  }
  const { request, index, operation, result } = found;
  const client = Buffer.from(fromDigest(request.client)).toString("hex");
  const text = describeOperation(operation);
  const message = `A result is not the certified one: ${text} of the client ${client} ${describeResult(result)}. ${CAUSES}`;
  return { ...place, message, command: { client, timestamp: request.timestamp, index, text } };
}
