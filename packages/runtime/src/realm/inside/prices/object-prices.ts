import { isProxy } from "node:util/types";
import { chargeDeleted, chargeKey, forgetKeys, type Outcome, skippingSteps } from "./hash-keys.ts";
import { isIterable, watched } from "./iteration.ts";
import { read } from "./joined-texts.ts";
import { chargedKeys, indexed, listingSteps, name, roomSteps, store } from "./members.ts";
import { equality } from "./operators.ts";
import { calling } from "./priced-functions.ts";
import {
  after,
  type BuiltIn,
  before,
  chargeSize,
  fixed,
  lengthOf,
  type Price,
  type PriceList,
  STEPS,
} from "./sizes.ts";

type Table = Map<unknown, unknown> & Set<unknown>;

const { apply } = Reflect;
/** About the most members that a built-in function has and does not list. */
const HIDDEN_MEMBERS = 24;
const TABLE_STEPS = 80;
/** The collector visits each entry of a weak table repeatedly. */
const WEAK_ENTRY_STEPS = 150;

/** For a built-in that takes the name of a member at this place. */
function naming(at: number, steps: number): Price {
  return before((self, args) => {
    read(at === 0 ? self : args[0]);
    name(args[at]);
    return steps;
  });
}

const assigning = before((_, [owner, key, value]) => {
  store(owner, name(key), value);
  return STEPS.entry;
});

/** A global that cannot be deleted would outlast the checkpoint. */
const defining: Price = (builtIn, self, args) => {
  const [owner, key, described] = args;
  const isAdded =
    owner === globalThis && Reflect.getOwnPropertyDescriptor(owner, key as string)?.configurable !== false;
  return assigning(
    builtIn,
    self,
    isAdded ? [owner, key, { ...Object(described), configurable: true }] : args,
  );
};

/** For a built-in that lists the members of its first argument. */
function listing(steps: number, firstName = (list: unknown[]): unknown => list[0]): Price {
  return (builtIn, self, [given]) => {
    const list = builtIn.call(self, indexed(given)) as unknown[];
    chargeSize(
      STEPS.entry + roomSteps(firstName(list)) / 4 + listingSteps(list.length) + steps * list.length,
    );
    return list;
  };
}

const eachMember = (at: number, steps: number): Price =>
  before(
    (_, args) =>
      20 + steps * (chargedKeys(args[at]).length + (typeof args[at] === "function" ? HIDDEN_MEMBERS : 0)),
  );

const locking = before((_, [given]) => {
  if (Array.isArray(given)) return isProxy(given) || Object.isFrozen(given) ? 8 : 20 + 8 * given.length;
  return Object(given) === given && !ArrayBuffer.isView(given) ? listingSteps(chargedKeys(given).length) : 0;
});

const accessing: Price = (builtIn, self, args) => {
  const size = lengthOf(self);
  const result = apply(builtIn, self, [read(args[0]), args[1]]);
  const sizeAfter = lengthOf(self);
  chargeKey(self as Table, args[0], size, sizeAfter);
  chargeDeleted(self as Table, args[0], sizeAfter, outcomeOf(sizeAfter - size, result));
  return result;
};

function outcomeOf(added: number, result: unknown): Outcome {
  if (added < 0) return "deleted";
  return added > 0 || result === undefined || result === false ? "absent" : "found";
}

const { add } = Set.prototype;
const addTo = (set: Set<unknown>, key: unknown): unknown => accessing(add as BuiltIn, set, [key]);

/** For the constructor of a table. Adds the items one by one, as the constructor would. */
function filling(addItem: (table: Table, item: unknown, make: BuiltIn) => void): Price {
  return (make, _, [source]) => {
    chargeSize(TABLE_STEPS);
    if (!isIterable(source)) return make(source);
    const table = make() as Table;
    for (const item of read(source)) {
      chargeSize(10);
      addItem(table, item, make);
    }
    return table;
  };
}

/** For a built-in that goes through the iterable in its first argument. */
function eachOfFirst(onItem: () => (item: unknown) => void): Price {
  return (builtIn, self, [source]) => {
    chargeSize(TABLE_STEPS);
    return builtIn.call(self, isIterable(source) ? watched(read(source), onItem()) : source);
  };
}

function grouping(chargeGroup: (keys: Set<unknown>, key: unknown) => void): Price {
  return calling(1, (builtIn, self, [source, keyOf]) => {
    const keys = new Set();
    chargeSize(3 * TABLE_STEPS);
    return builtIn.call(self, read(source), (item: unknown, index: number) => {
      const key = (keyOf as BuiltIn)(item, index);
      const { size } = keys;
      chargeGroup(keys, key);
      chargeSize(STEPS.entry + 2 * TABLE_STEPS * (keys.size - size));
      return key;
    });
  });
}

/** The methods of iterators are Destiny's own generators, which take any iterable as their receiver. */
const iterating = calling(0, (builtIn, self, args) => {
  chargeSize(3 * TABLE_STEPS);
  return apply(builtIn, isIterable(self) ? watched(self, () => chargeSize(STEPS.entry)) : self, args);
});

const OF_TABLES = {
  "has delete": accessing,
  "keys values entries": before((self) => 2 * STEPS.entry + skippingSteps(self)),
  forEach: calling(
    0,
    before((self) => 2 * lengthOf(self)),
  ),
  clear: after((_, self) => {
    forgetKeys(self as object);
    return STEPS.entry;
  }),
};

/** Objects, maps, sets, iterators and promises. */
export const OBJECT_PRICES: PriceList = {
  Object: {
    "getPrototypeOf isExtensible": null,
    is: before((_, [one, other]) => {
      equality(one, other);
      return 0;
    }),
    hasOwn: naming(1, 2),
    getOwnPropertyDescriptor: naming(1, 2 * STEPS.object),
    defineProperty: defining,
    "keys getOwnPropertyNames": listing(STEPS.item),
    values: listing(10, () => "name"),
    entries: listing(STEPS.entry, ([entry]) => Object(entry)[0]),
    getOwnPropertySymbols: eachMember(0, 2),
    getOwnPropertyDescriptors: eachMember(0, 150),
    create: before((_, [prototype]) => (prototype === null ? 50 : 300), eachMember(1, 150)),
    defineProperties: eachMember(1, 150),
    setPrototypeOf: fixed(400),
    "freeze seal preventExtensions": locking,
    "isFrozen isSealed": (builtIn, self, args) =>
      (isProxy(args[0]) || Object.isExtensible(args[0]) ? apply : locking)(builtIn, self, args),
    assign: before((_, [target, ...sources]) => {
      for (const source of sources)
        for (const key of chargedKeys(source))
          store(target, key, key === "length" ? Object.getOwnPropertyDescriptor(source, key)?.value : 0);
      return STEPS.object;
    }),
    fromEntries: eachOfFirst(() => {
      const model = {};
      return (entry) => {
        chargeSize(STEPS.object);
        store(model, Array.isArray(entry) && !isProxy(entry) ? name(entry[0]) : "name", undefined);
      };
    }),
    groupBy: grouping((keys, key) => keys.add(typeof name(key) === "number" ? `${key}` : key)),
  },
  "Object.prototype": {
    "toString valueOf isPrototypeOf": fixed(4),
    "hasOwnProperty propertyIsEnumerable __lookupGetter__ __lookupSetter__": naming(0, 4),
    "__defineGetter__ __defineSetter__": naming(0, 150),
  },
  Reflect: {
    "getPrototypeOf isExtensible": null,
    "get has": naming(1, 2),
    "deleteProperty getOwnPropertyDescriptor": naming(1, 2 * STEPS.object),
    set: assigning,
    defineProperty: defining,
    ownKeys: listing(10),
    setPrototypeOf: fixed(400),
    preventExtensions: locking,
  },
  Map: { groupBy: grouping(addTo) },
  "Map.prototype": {
    ...OF_TABLES,
    "get set getOrInsert": accessing,
    getOrInsertComputed: calling(1, accessing),
  },
  "Set.prototype": {
    ...OF_TABLES,
    add: accessing,
    "union intersection difference symmetricDifference isSubsetOf isSupersetOf isDisjointFrom": before(
      (self, [other]) => {
        const keys = new Set();
        for (const each of [self, other])
          if (each instanceof Set || each instanceof Map) for (const key of each.keys()) addTo(keys, key);
        return 2 * TABLE_STEPS + 20 * (lengthOf(self) + lengthOf(other));
      },
    ),
  },
  "WeakMap.prototype": { "get has delete": null, set: fixed(WEAK_ENTRY_STEPS / 2) },
  "WeakSet.prototype": { "has delete": null, add: fixed(WEAK_ENTRY_STEPS / 2) },
  Iterator: { from: fixed(TABLE_STEPS) },
  "Iterator.prototype": { "*": iterating, "@iterator": null },
  Promise: {
    "*": fixed(
      3_000,
      eachOfFirst(() => () => chargeSize(3_000)),
    ),
    resolve: fixed(100),
    reject: fixed(1_500),
  },
  "Promise.prototype": { "*": calling(0, calling(1, fixed(600))) },
  globalThis: {
    "Object WeakRef": fixed(STEPS.object),
    Promise: fixed(600),
    Set: filling((table, item) => accessing(table.add as BuiltIn, table, [item])),
    Map: filling((table, item, make) =>
      Object(item) === item
        ? accessing(table.set as BuiltIn, table, [Object(item)[0], Object(item)[1]])
        : make([item]),
    ),
    "WeakMap WeakSet": eachOfFirst(() => () => chargeSize(WEAK_ENTRY_STEPS)),
  },
};
