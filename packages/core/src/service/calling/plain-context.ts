import { type Level, rulesOf } from "../../kernel/rules.ts";
import { freezeClass } from "../values/freeze-class.ts";
import { countSize, functionGuard } from "../values/function-guard.ts";
import { INSPECT, WHY_NOT_CLONED } from "../values/object-symbols.ts";
import { SIZE_STEPS } from "../values/work.ts";
import type { CallContext, ErasingContext } from "./call-context.ts";

type Member = keyof ErasingContext;

const OF_CALL = ["caller", "callerName", "now"] as const;
const ONLY_OF_COMMAND = ["id", "scheduled", "random", "emit", "schedule", "cancel", "risingId"] as const;
const OF_QUERY: readonly Member[] = [...OF_CALL, "user", "roles"];
const OF_COMMAND: readonly Member[] = [...OF_CALL, ...ONLY_OF_COMMAND, "user", "roles"];
const WITH_ERASE: readonly Member[] = [...OF_COMMAND, "erase"];
/** Before feature level 10, a context neither lists nor has these members. Calling one names the cause. */
const OF_BACKGROUND: readonly Member[] = ["failures", "repeatFailure", "dismissFailure", "startJob", "job"];
const MEMBERS: ReadonlySet<PropertyKey> = new Set([...WITH_ERASE, ...OF_BACKGROUND]);

/** `console.log` looks at a proxy's target. A listed context shows its getters, and reads no time. */
class Unlisted {
  [INSPECT](): object {
    return Object.defineProperties({}, Object.getOwnPropertyDescriptors(this));
  }
}
freezeClass(Unlisted);

/**
 * A context as a plain object with a getter for each member, so that a spread copies the members. Defining
 * getters is slow, and few calls list their context. So a proxy defines them only for those calls.
 */
export function plainContext(context: CallContext, isCommand: boolean, sends = false, level?: Level): object {
  const ofCommand = "erase" in context ? WITH_ERASE : OF_COMMAND;
  const listed = isCommand ? ofCommand : OF_QUERY;
  return new Proxy(new Unlisted(), new LazyMembers(context, sends ? [...listed, "send"] : listed, level));
}

class LazyMembers implements ProxyHandler<object> {
  readonly #context: Partial<Record<Member, unknown>>;
  readonly #usual: readonly Member[];
  readonly #level: Level;
  #isDefined = false;

  constructor(context: CallContext, usual: readonly Member[], level: Level) {
    this.#context = context;
    this.#usual = usual;
    this.#level = level;
  }

  /** A query's context lists no functions, so that it can be cloned. */
  get #listed(): readonly Member[] {
    const listsAll = this.#usual.includes("emit") && rulesOf(this.#level).keptFailures;
    return listsAll ? [...this.#usual, ...OF_BACKGROUND] : this.#usual;
  }

  get(target: object, key: PropertyKey, receiver: object): unknown {
    if (this.#isMember(key) && !(this.#isDefined && Object.hasOwn(target, key)))
      return this.#read(key as Member);
    if (key === WHY_NOT_CLONED && this.#listed.includes("emit"))
      return "a command's context has functions, which cannot be cloned: copy it with { ...context }";
    return Reflect.get(this.#define(target), key, receiver);
  }

  has(target: object, key: PropertyKey): boolean {
    const isHidden = OF_BACKGROUND.includes(key as Member) && !rulesOf(this.#level).keptFailures;
    return (this.#isMember(key) && !isHidden) || key in this.#define(target);
  }

  ownKeys(target: object): (string | symbol)[] {
    countSize(3 * SIZE_STEPS.listedKey * this.#listed.length);
    return Reflect.ownKeys(this.#define(target));
  }

  getOwnPropertyDescriptor(target: object, key: PropertyKey): PropertyDescriptor | undefined {
    return Reflect.getOwnPropertyDescriptor(this.#define(target), key);
  }

  defineProperty(target: object, key: PropertyKey, described: PropertyDescriptor): boolean {
    return Reflect.defineProperty(this.#define(target), key, described);
  }

  getPrototypeOf(target: object): object | null {
    return Reflect.getPrototypeOf(this.#define(target));
  }

  preventExtensions(target: object): boolean {
    return Reflect.preventExtensions(this.#define(target));
  }

  #read(name: Member): unknown {
    const value = this.#context[name];
    functionGuard().countMember?.("a context", name, value);
    return value;
  }

  #isMember(key: PropertyKey): boolean {
    return key === "send" ? this.#listed.includes(key) : MEMBERS.has(key) && key in this.#context;
  }

  #define(target: object): object {
    if (this.#isDefined) return target;
    this.#isDefined = true;
    for (const name of this.#listed.filter((each) => this.#isMember(each))) {
      let first: unknown;
      const get = (): unknown => {
        // The read throws after the call. The first function is kept, so that two copies are equal.
        const value = this.#read(name);
        first ??= value;
        return first;
      };
      Object.defineProperty(target, name, { get, enumerable: true, configurable: true });
    }
    return Object.setPrototypeOf(target, Object.prototype);
  }
}
