import type { SequenceNumber } from "../kernel/ids.ts";
import type { Parameters } from "../parameters.ts";
import type { HotNodes } from "../state-tree/hot-nodes.ts";
import type { Hash } from "../wire/value.ts";
import { FlatForm } from "./flat-form.ts";
import { JoinedPages } from "./joined-pages.ts";
import type { StateForm } from "./state-form.ts";
import { type StateParts, TreeForm } from "./tree-form.ts";

/** Number of checkpoint periods before `treeFrom` during which the state is copied into the tree. */
const PREPARED_PERIODS = 16;

export interface StateFormsOptions extends StateParts {
  readonly hash: Hash;
  readonly parameters: Pick<Parameters, "treeFrom" | "checkpointPeriod">;
}

/** Which form the replicated state has: a tree, or in older clusters numbered pages until a slot that their operators choose. */
export class StateForms {
  readonly #options: StateFormsOptions;
  readonly #nodes: HotNodes;
  #current: StateForm;
  /** The tree that is being filled ahead of `treeFrom`. */
  #next: TreeForm | null = null;

  constructor(nodes: HotNodes, options: StateFormsOptions) {
    this.#options = options;
    this.#nodes = nodes;
    this.#current = this.isTree(0) ? new TreeForm(nodes, options) : this.flat();
  }

  get current(): StateForm {
    return this.#current;
  }

  /** Whether the checkpoint after a slot is of the state as a tree. */
  isTree(seq: SequenceNumber): boolean {
    return seq >= (this.#options.parameters.treeFrom ?? Number.POSITIVE_INFINITY);
  }

  /** The state in the form that it has at a slot. It only ever changes to the tree. */
  at(seq: SequenceNumber): StateForm {
    if (this.isTree(seq) && !(this.#current instanceof TreeForm)) {
      const form = this.#next ?? new TreeForm(this.#nodes, this.#options, true);
      form.begin();
      this.#current = form;
      this.#next = null;
    }
    return this.#current;
  }

  flat(): FlatForm {
    const { hash, clients, members, service } = this.#options;
    return new FlatForm(hash, { clients: new JoinedPages(clients, members), service });
  }

  /** Copies a slice of the state into the tree, if `treeFrom` is near. */
  prepare(executed: SequenceNumber, bytes: number): void {
    const { treeFrom = Number.POSITIVE_INFINITY, checkpointPeriod } = this.#options.parameters;
    const isSoon = executed >= treeFrom - PREPARED_PERIODS * checkpointPeriod;
    if (!isSoon || this.#current instanceof TreeForm) return;
    this.#next ??= new TreeForm(this.#nodes, this.#options, true);
    this.#next.prepare(bytes);
  }
}
