import type { Json } from "../values/canonical-json.ts";

type Members = Record<PropertyKey, unknown>;

/**
 * Puts a proxy around each object and list of a decoded value, and calls `onChange` before each change. Before
 * the rules "0.6", a service may keep a value, change it in a later command and `set` it again. Such a service
 * is right, and would fail on a frozen value.
 */
export function watchedValue(value: Json, onChange: () => void): Json {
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
