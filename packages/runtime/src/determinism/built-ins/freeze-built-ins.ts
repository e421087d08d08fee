/** Members of `Error` that libraries set while they run, and that affect only the text of a stack. */
const STACK_SETTINGS: readonly PropertyKey[] = ["stackTraceLimit", "prepareStackTrace"];

/**
 * Makes built-in constructors, prototypes and functions unchangeable, for good
 * (docs/design.md#built-ins). With `loadsLater`, modules load after this call and derive classes by assignment.
 */
export function freezeBuiltIns(builtIns: Iterable<object>, loadsLater = false): void {
  // Node 20 has no such member until a library sets it.
  if (!("prepareStackTrace" in Error)) Reflect.set(Error, "prepareStackTrace", undefined);
  for (const object of builtIns) {
    if (loadsLater && (object === Error.prototype || object instanceof Error)) {
      const type = object.constructor;
      Object.defineProperty(
        object,
        "constructor",
        shadowableAccessor(object, "constructor", () => type),
      );
    }
    // Freezing this prototype slows `list[list.length] = item` in the realm. Redefining its members would slow `map`,
    // `slice` and spreads tenfold in the whole process.
    if (loadsLater && object === Array.prototype) Object.freeze(object);
    else freeze(object);
    restoreFastAccess(object);
  }
}

/**
 * Uses `Object.freeze` where it can. Redefining a `constructor` or an iterator, even with the same value,
 * ends V8's fast paths for that class.
 */
function freeze(object: object): void {
  // `Object.freeze` on the prototype of objects or arrays would make V8 fill all arrays five times slower.
  const isByMember = object === Object.prototype || object === Array.prototype || object === Error;
  for (const key of Reflect.ownKeys(object)) {
    if (isByMember || isOftenShadowed(object, key))
      Object.defineProperty(object, key, fixedDescriptor(object, key));
  }
  if (isByMember) Object.preventExtensions(object);
  else Object.freeze(object);
}

/**
 * After a member is redefined or deleted, V8 keeps the object as a hash table, and no longer inlines
 * functions such as `Math.min`. Enumerating an object that inherits from it undoes that.
 */
export function restoreFastAccess(object: object): void {
  for (const _ in Object.create(object)) return;
}

function fixedDescriptor(owner: object, key: PropertyKey): PropertyDescriptor {
  const { value, writable, configurable } = Reflect.getOwnPropertyDescriptor(owner, key) ?? {};
  if (!writable || (owner === Error && STACK_SETTINGS.includes(key))) return { configurable: false };
  if (!configurable || !isOftenShadowed(owner, key)) return { configurable: false, writable: false };
  return { configurable: false, ...shadowableAccessor(owner, key, () => value) };
}

/**
 * Whether programs give their own objects a member of this name, as in `counts["constructor"] = 1` or
 * `error.name = "Mine"`. JavaScript refuses such an assignment if the inherited member is read-only.
 */
function isOftenShadowed(owner: object, key: PropertyKey): boolean {
  if (owner === Object.prototype) return true;
  // Node prints an error as `{}` if its `constructor` is an accessor.
  if (key === "constructor") return false;
  return (
    [Function.prototype, Date.prototype, Error.prototype].includes(owner as never) || owner instanceof Error
  );
}

/** A member that is read-only on `owner`, while objects that inherit the member can be assigned their own. */
export function shadowableAccessor(owner: object, key: PropertyKey, get: () => unknown): PropertyDescriptor {
  // Unlike a function, a method has no `prototype` on which a service could leave a value.
  const { set } = {
    set(this: object, value: unknown): void {
      if (this === owner)
        throw new TypeError(`Cannot assign to read only property '${String(key)}' of a built-in`);
      Object.defineProperty(this, key, { value, writable: true, enumerable: true, configurable: true });
    },
  };
  return { get: Object.freeze(get), set: Object.freeze(set) };
}
