// `node:events`. Node's own class has settings for the whole process, and prints warnings from its event loop.
import { countSizeSteps, countSteps } from "../../metering/counting.ts";
import { KEPT_STEPS, sizeOf } from "./node-calls.ts";
import { withUnlisted } from "./unlisted.ts";

type Listener = (...args: unknown[]) => unknown;
type Entry = { readonly listener: Listener; readonly isOnce: boolean; hasRun?: boolean };

const tables = new WeakMap<object, Map<unknown, readonly Entry[]>>();

function entriesOf(emitter: object, name: unknown): readonly Entry[] {
  const entries = tables.get(emitter)?.get(name) ?? [];
  countSteps(5 + entries.length);
  countSizeSteps(2 * entries.length + sizeOf(name) / 8);
  return entries;
}

function setEntries(emitter: object, name: unknown, entries: readonly Entry[]): object {
  countSizeSteps(3 * KEPT_STEPS.object);
  const table = tables.get(emitter) ?? new Map();
  tables.set(emitter, table.set(name, entries));
  if (entries.length === 0) table.delete(name);
  return emitter;
}

function remove(emitter: object, name: unknown, entry: Entry | undefined): object {
  if (entry === undefined) return emitter;
  setEntries(
    emitter,
    name,
    entriesOf(emitter, name).filter((each) => each !== entry),
  );
  emit.call(emitter, "removeListener", name, entry.listener);
  return emitter;
}

function emit(this: object, name: unknown, ...args: unknown[]): boolean {
  const entries = entriesOf(this, name);
  if (entries.length === 0 && name === "error") throw args[0];
  for (const entry of entries) {
    if (entry.hasRun) continue;
    entry.hasRun = entry.isOnce;
    if (entry.isOnce) remove(this, name, entry);
    countSizeSteps(args.length);
    entry.listener.apply(this, args);
  }
  return entries.length > 0;
}

const adding = (isOnce: boolean, isFirst: boolean) =>
  function add(this: object, name: unknown, listener: Listener): object {
    if (typeof listener !== "function") throw new TypeError("a listener must be a function");
    emit.call(this, "newListener", name, listener);
    const others = entriesOf(this, name);
    const entry = { listener, isOnce };
    return setEntries(this, name, isFirst ? [entry, ...others] : [...others, entry]);
  };

function off(this: object, name: unknown, listener: Listener): object {
  return remove(
    this,
    name,
    entriesOf(this, name).findLast((each) => each.listener === listener),
  );
}

const METHODS = {
  emit,
  off,
  removeListener: off,
  on: adding(false, false),
  addListener: adding(false, false),
  once: adding(true, false),
  prependListener: adding(false, true),
  prependOnceListener: adding(true, true),
  eventNames(): unknown[] {
    countSizeSteps(4 * (tables.get(this)?.size ?? 0));
    return Array.from(tables.get(this)?.keys() ?? []);
  },
  listeners(name: unknown): Listener[] {
    return entriesOf(this, name).map(({ listener }) => listener);
  },
  listenerCount(name: unknown): number {
    return entriesOf(this, name).length;
  },
  removeAllListeners(only?: unknown): object {
    for (const name of only === undefined ? this.eventNames() : [only])
      for (const entry of entriesOf(this, name).toReversed()) remove(this, name, entry);
    return this;
  },
  setMaxListeners(): object {
    return this;
  },
};

/** The module is the class. Older packages call that class without `new`. */
export function eventsModule(): object {
  function EventEmitter(): void {}
  const whole = withUnlisted("events", EventEmitter);
  Object.assign(EventEmitter.prototype, METHODS, { constructor: whole });
  return Object.assign(whole, { EventEmitter: whole });
}
