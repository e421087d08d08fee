import { DecodeError } from "../../wire/reader.ts";
import type { Invocation } from "../interface/invocation.ts";
import type { StateObserver } from "../interface/state-observer.ts";
import type { StateView } from "../interface/state-view.ts";
import type { HeldState, Snapshots, StateFunctions } from "../storage/held-state.ts";
import { SnapshotPages, type Snapshotted } from "../storage/snapshot-pages.ts";
import { ownedCopy } from "../values/canonical-json.ts";
import type { Json } from "../values/checked-data.ts";
import { PlainDataError } from "../values/data-errors.ts";
import { copyData } from "../values/plain-data.ts";
import { decodeStateJson, encodeStateJson } from "./state-json.ts";
import { Transaction } from "./transaction.ts";

/**
 * A state of plain data, whose snapshot is canonical JSON. The cost of a command depends on the data that it
 * touches. A query that tries to change the state throws.
 */
export class PlainState<State extends object> implements HeldState<State>, Snapshotted {
  readonly pages: SnapshotPages = Object.assign(new SnapshotPages(this), {
    view: (): StateView => ({ form: "plain", value: this.#root }),
    observe: (observer: StateObserver | undefined): void => {
      this.#observer = observer;
    },
  });
  #root: Json & object;
  #observer: StateObserver | undefined;
  #running: Transaction | undefined;

  constructor(initial: State) {
    this.#root = rootOf(copyData(initial, ["state"]));
  }

  change<Result>(run: (state: State) => Result, invocation?: Invocation): Result {
    this.#running = new Transaction(this.#observer, invocation?.reserve);
    try {
      const result = this.#running.change(this.#root, (state) => run(state as State));
      this.pages.invalidate();
      return result;
    } finally {
      this.#running = undefined;
    }
  }

  pendingWrites(): Uint8Array[] {
    return this.#running?.assigned() ?? [];
  }

  read<Result>(run: (state: State) => Result): Result {
    return new Transaction(this.#observer).read(this.#root, (state) => run(state as State));
  }

  snapshot(): Uint8Array {
    return encodeStateJson(this.#root);
  }

  restore(bytes: Uint8Array): void {
    const state = decodeStateJson(bytes);
    if (typeof state !== "object" || state === null) throw new DecodeError("a state is an object or a list");
    checkCanonical(bytes, encodeStateJson(state));
    this.#root = rootOf(state);
  }
}

/** Copies a state. Throws a TypeError unless the state is a list or an object of plain data. */
function rootOf(state: unknown): Json & object {
  const copy = ownedCopy(state, 0);
  if (typeof copy !== "object" || copy === null) throw new PlainDataError("a state is an object or a list");
  return copy;
}

/**
 * A state of any type, with the service's own serialization. A snapshot of the whole state is taken after
 * every command, so that a command that leaves an unserializable state fails, instead of a later checkpoint.
 * Every command and query gets a newly restored state, so neither a query nor a retained reference can change it.
 */
export class CustomState<State> implements HeldState<State>, Snapshotted {
  readonly pages: SnapshotPages = Object.assign(new SnapshotPages(this), {
    view: (): StateView => ({ form: "custom", value: this.#snapshots.restore(copyOf(this.#bytes)) }),
  });
  #snapshots: Snapshots<State>;
  #bytes: Uint8Array = new Uint8Array(0);
  #state!: State;

  /** Without `initial`, pages must be loaded before the first command or query. */
  constructor(snapshots: Snapshots<State>, initial?: () => State) {
    this.#snapshots = snapshots;
    if (initial === undefined) return;
    this.#bytes = snapshots.snapshot(initial());
    this.#state = snapshots.restore(copyOf(this.#bytes));
  }

  useFunctions({ snapshots }: StateFunctions): void {
    this.#snapshots = snapshots as unknown as Snapshots<State>;
  }

  change<Result>(run: (state: State) => Result, invocation?: Invocation): Result {
    try {
      const result = this.read(run);
      const bytes = this.#snapshots.snapshot(this.#state);
      invocation?.reserve?.(bytes.length - this.#bytes.length, true);
      this.#bytes = bytes;
      this.pages.invalidate();
      return result;
    } catch (error) {
      this.#state = this.#snapshots.restore(copyOf(this.#bytes));
      throw error;
    }
  }

  pendingWrites(): [] | "unreadable" {
    return sameBytes(this.#snapshots.snapshot(this.#state), this.#bytes) ? [] : "unreadable";
  }

  read<Result>(run: (state: State) => Result): Result {
    this.#state = this.#snapshots.restore(copyOf(this.#bytes));
    return run(this.#state);
  }

  snapshot(): Uint8Array {
    return this.#bytes;
  }

  restore(bytes: Uint8Array): void {
    const state = this.#snapshots.restore(copyOf(bytes));
    checkCanonical(bytes, this.#snapshots.snapshot(state));
    this.#state = state;
    this.#bytes = copyOf(bytes);
  }
}

/** Copies bytes. `slice` would not do, because on a Buffer it returns a view. */
function copyOf(bytes: Uint8Array): Uint8Array {
  // biome-ignore lint/style/noRestrictedGlobals: in a realm, the bare name is the process's unfrozen class.
  return new globalThis.Uint8Array(bytes);
}

function checkCanonical(bytes: Uint8Array, again: Uint8Array): void {
  if (!sameBytes(bytes, again)) throw new DecodeError("a snapshot in a second spelling");
}

function sameBytes(one: Uint8Array, other: Uint8Array): boolean {
  return one.length === other.length && one.every((byte, index) => byte === other[index]);
}
