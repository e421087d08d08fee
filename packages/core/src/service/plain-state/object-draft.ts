import { checkKey } from "../values/canonical-json.ts";
import { countKeys } from "../values/checked-data.ts";
import { countAccess, countSize } from "../values/function-guard.ts";
import { isInherited, takeMark } from "../values/inherited-members.ts";
import { withPath } from "../values/plain-data.ts";
import { ACCESS_STEPS, SIZE_STEPS } from "../values/work.ts";
import { Draft, isIndex } from "./draft.ts";

type Members = Record<string, unknown>;

/** For an observer, the member that stands for the list of an object's keys. */
const KEYS = "*";

/** The proxy handler for a stored object during one transaction. */
export class ObjectDraft extends Draft<Members> implements ProxyHandler<Members> {
  /**
   * The existing keys that the command assigned, and whether each is new. New keys are in the order of their
   * creation.
   */
  #written: Map<string, boolean> | undefined;

  changedKeys(): Iterable<string> {
    return this.#written?.keys() ?? [];
  }

  protected contains(child: object, key: string): boolean {
    return this.target[key] === child;
  }

  protected readMember(key: string | symbol): unknown {
    const isMarked = takeMark(this.proxy);
    this.owner.checkReadable();
    if (typeof key !== "string") return key === Symbol.toPrimitive ? toPrimitive : undefined;
    this.countName(key);
    const target = this.targetForMember(key);
    if (Object.hasOwn(target, key)) return this.owner.expose(target[key], this, key);
    return isInherited(key, this.get, isMarked) ? target[key] : undefined;
  }

  protected hasMember(key: string | symbol): boolean {
    const isMarked = takeMark(this.proxy);
    this.owner.checkReadable();
    this.countName(key);
    return (
      Object.hasOwn(this.targetForMember(key), key) ||
      (typeof key === "string" && isInherited(key, this.has, isMarked))
    );
  }

  /**
   * Lists the keys in an order that is equal at all replicas: indexes first, then the older keys sorted, then
   * the keys that this command has added. A plain object parsed from the state's canonical JSON would have
   * the same order.
   */
  protected listKeys(): string[] {
    this.owner.checkReadable();
    this.countName(KEYS);
    const keys = Object.keys(this.targetForMember(KEYS));
    countAccess(keys.length * ACCESS_STEPS.key);
    countKeys(keys);
    countSize(keys[0] !== undefined && isIndex(keys[0]) ? SIZE_STEPS.indexRoom : SIZE_STEPS.container);
    const firstName = keys.findIndex((key) => !isIndex(key));
    if (firstName === -1) return keys;
    const names = keys.splice(firstName);
    const isNew = (key: string): boolean => this.#written?.get(key) === true;
    return keys.concat(names.filter((key) => !isNew(key)).sort(), names.filter(isNew));
  }

  protected describeMember(key: string | symbol): PropertyDescriptor | undefined {
    this.owner.checkReadable();
    this.countName(key);
    const target = this.targetForMember(key);
    if (!Object.hasOwn(target, key)) return undefined;
    return { value: this.get(target, key), writable: true, enumerable: true, configurable: true };
  }

  set(target: Members, key: string | symbol, value: unknown, receiver: object): boolean {
    // An assignment to an object that inherits from this one changes only that object.
    if (receiver !== this.proxy && Object.prototype.isPrototypeOf.call(this.proxy, receiver))
      return Reflect.set({}, key, value, receiver);
    this.owner.checkWritable();
    if (typeof key !== "string") this.refuse("a symbol as a key is not plain data");
    this.countStored(key);
    try {
      checkKey(key);
    } catch (error) {
      throw withPath(error, this.path);
    }
    const existed = Object.hasOwn(target, key);
    const old = target[key];
    const next = this.owner.unwrap(value);
    this.countStored(next);
    if (existed && Object.is(old, next)) return true;
    this.#reportWrite(key, !existed || next === undefined);
    target[key] = next;
    this.owner.growth?.note(target, existed ? [old] : [], [next], key);
    this.#written ??= new Map();
    if (!this.#written.has(key)) this.#written.set(key, !existed);
    this.owner.record(this, [next], () => {
      if (existed) target[key] = old;
      else delete target[key];
    });
    return true;
  }

  deleteProperty(target: Members, key: string | symbol): boolean {
    this.owner.checkWritable();
    if (typeof key !== "string" || !Object.hasOwn(target, key)) return true;
    const old = target[key];
    this.#reportWrite(key, true);
    delete target[key];
    this.#written?.delete(key);
    this.owner.growth?.note(target, [old], [], key);
    this.owner.record(this, [], () => {
      target[key] = old;
    });
    return true;
  }

  #reportWrite(key: string, changesKeys: boolean): void {
    this.countName(key);
    const { observer } = this.owner;
    observer?.wrote(this.nameOf(key));
    if (changesKeys) observer?.wrote(this.nameOf(KEYS));
  }
}

function toPrimitive(): string {
  return "[object Object]";
}
