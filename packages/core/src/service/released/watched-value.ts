import type { Json } from "../canonical-json.ts";

/**
 * Puts a proxy around each object and list of a decoded value, and calls `onChange` before each change. Before
 * the rules "0.6", a service may keep a value, change it in a later command and `set` it again. Such a service
 * is right, and would fail on a frozen value.
 */
export function watchedValue(root: Json, onChange: () => void): Json {
  const handler: ProxyHandler<object> = {
    defineProperty(target, key, described) {
      const isSame = Object.hasOwn(target, key) && Object.is(Reflect.get(target, key), described.value);
      if ("value" in described ? !isSame : "get" in described) onChange();
      return Reflect.defineProperty(target, key, described);
    },
    deleteProperty(target, key) {
      if (Object.hasOwn(target, key)) onChange();
      return Reflect.deleteProperty(target, key);
    },
    setPrototypeOf(target, prototype) {
      onChange();
      return Reflect.setPrototypeOf(target, prototype);
    },
  };
  const watch = (value: Json): Json => {
    if (typeof value !== "object" || value === null) return value;
    const members = value as Record<string, Json>;
    for (const key of Array.isArray(value) ? value.keys() : Object.keys(value))
      members[key] = watch(members[key] as Json);
    return new Proxy(value, handler) as Json;
  };
  return watch(root);
}
