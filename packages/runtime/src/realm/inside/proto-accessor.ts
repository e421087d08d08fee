// Node's option `--disable-proto` deletes `__proto__`, or makes that accessor throw. Each operator chooses the options
// of one replica, so the realm always has the accessor. The process stays without it.

const { getPrototypeOf, setPrototypeOf, defineProperty, getOwnPropertyDescriptor } = Object;

const accessor = {
  get __proto__(): object | null {
    return getPrototypeOf(this);
  },
  set __proto__(value: object | null) {
    if (typeof value === "object" || typeof value === "function") setPrototypeOf(this, value);
  },
};

/**
 * Gives `__proto__` back to the realm's objects. `errorPrototypes` get their own accessor, because they inherit from
 * the process.
 */
export function restoreProtoAccessor(errorPrototypes: readonly object[]): void {
  if (hasProtoAccessor()) return;
  // This member follows `__proto__` in the order of keys.
  const last = { ...getOwnPropertyDescriptor(Object.prototype, "toLocaleString") };
  Reflect.deleteProperty(Object.prototype, "toLocaleString");
  for (const owner of [Object.prototype, ...errorPrototypes])
    defineProperty(owner, "__proto__", {
      ...getOwnPropertyDescriptor(accessor, "__proto__"),
      enumerable: false,
    });
  defineProperty(Object.prototype, "toLocaleString", last);
}

function hasProtoAccessor(): boolean {
  try {
    return Reflect.get({}, "__proto__") === Object.prototype;
  } catch {
    return false;
  }
}
