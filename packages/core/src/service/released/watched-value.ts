import type { OpenValue } from "../storage/lookups.ts";
import { OpenValues } from "../storage/open-values.ts";
import type { Json } from "../values/canonical-json.ts";
import { StateOutsideCommandError } from "../values/data-errors.ts";

type Members = Record<PropertyKey, unknown>;

/**
 * Before the rules "0.6", a service may keep a value, change it in a later command and `set` it again. Such a service
 * is right, and would fail on a frozen value. A command that changes a watched value, and does not set it, fails.
 */
export class UnfrozenValues extends OpenValues {
  readonly #running: { readonly open: OpenValues | null } | undefined;
  /** The entries whose values an earlier command has read, and this command has changed. */
  readonly #changedLate = new Set<string>();

  /** Without `running`, values are not watched. */
  constructor(running?: { readonly open: OpenValues | null }) {
    super(false, false);
    this.#running = running;
  }

  override add(read: OpenValue): Json {
    const running = this.#running;
    if (running === undefined) return super.add(read);
    let hasChanged = false;
    const value = watchedValue(read.value, () => {
      const { open } = running;
      if (!(open instanceof UnfrozenValues)) throw new StateOutsideCommandError();
      if (open === this) hasChanged = true;
      else open.#changedLate.add(read.name);
    });
    const save = (open: OpenValue): void => (hasChanged ? read.owner.save(open) : undefined);
    return super.add({ ...read, value, owner: { ...read.owner, save } });
  }

  override commit(writes: ReadonlyMap<string, unknown>): void {
    super.commit(writes);
    for (const name of this.#changedLate) if (!writes.has(name)) throw new StateOutsideCommandError();
  }
}

/** Puts a proxy around each object and list of a decoded value, and calls `onChange` before each change. */
function watchedValue(value: Json, onChange: () => void): Json {
  if (typeof value !== "object" || value === null) return value;
  const members = value as Record<string, Json>;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const member = members[key];
    if (typeof member === "object") members[key] = watchedValue(member, onChange);
  }
  return new Watcher(value, onChange).proxy as Json;
}

class Watcher implements ProxyHandler<object> {
  readonly proxy: object;
  readonly #onChange: () => void;
  /** Whether all members are still the writable values that decoding has made. */
  #isPlain = true;

  constructor(target: object, onChange: () => void) {
    this.proxy = new Proxy(target, this);
    this.#onChange = onChange;
  }

  /** An assignment would reach `defineProperty` by itself, but several times slower. */
  set(target: Members, key: PropertyKey, value: unknown, receiver: object): boolean {
    if (!(this.#isPlain && receiver === this.proxy && Object.hasOwn(target, key)))
      return Reflect.set(target, key, value, receiver);
    if (!Object.is(target[key], value)) this.#onChange();
    target[key] = value;
    return true;
  }

  defineProperty(target: object, key: PropertyKey, described: PropertyDescriptor): boolean {
    const isSame = Object.hasOwn(target, key) && Object.is(Reflect.get(target, key), described.value);
    if ("value" in described ? !isSame : "get" in described) this.#onChange();
    this.#isPlain = false;
    return Reflect.defineProperty(target, key, described);
  }

  deleteProperty(target: object, key: PropertyKey): boolean {
    if (Object.hasOwn(target, key)) this.#onChange();
    return Reflect.deleteProperty(target, key);
  }

  setPrototypeOf(target: object, prototype: object | null): boolean {
    this.#onChange();
    return Reflect.setPrototypeOf(target, prototype);
  }
}
