// The code that is generated for a layout: it turns a value into fields, and fields into a value.
import type { Json } from "../../values/checked-data.ts";
import { GeneratedCode } from "../../values/generated-code.ts";
import { areSameKeys } from "../../values/object-keys.ts";
import { FIELDS_MAX, type Fields, OBJECT } from "./fields.ts";
import { holdsContainers, type RowLayout } from "./row-layout.ts";

const { getOwnPropertySymbols, getPrototypeOf, keys: keysOf, prototype: OBJECT_PROTOTYPE } = Object;
const { isArray, prototype: ARRAY_PROTOTYPE } = Array;

/** A member's JSON has its name, two quotes and a colon. */
const NAME_PUNCTUATION = 3;

/** What one walk through a user's value has found. The fields are not checked yet. */
export class Walk {
  readonly fields: unknown[] = [];
  /** The objects of the value. */
  readonly objects: object[] = [];
  /** Its lists, each followed by the length that it had. */
  lists: (unknown[] | number)[] | undefined = undefined;
  /** The number of members and items. */
  parts = 0;
  /** JSON would take at least this many bytes for the names of the members. */
  nameBytes = 0;

  get containers(): number {
    return this.objects.length + (this.lists?.length ?? 0) / 2;
  }
}

/** The position in the fields from which a value is being built. */
export class Building {
  at = 0;
  containers = 0;
  readonly fields: Fields;

  constructor(fields: Fields) {
    this.fields = fields;
  }
}

export interface RowCodec {
  /** Reads each member once. Returns false if the value does not fit the layout, or may not be plain data. */
  walk(value: unknown, walk: Walk): boolean;
  /** A new value, equal to the one that parsing its JSON gives. The fields must be of this layout. */
  build(building: Building): Json;
}

export function compileCodec(layout: RowLayout): RowCodec {
  const code = new GeneratedCode();
  return code.evaluate(
    `{ walk: ${declareWalk(code, layout)}, build: ${declareBuild(code, layout)} }`,
  ) as RowCodec;
}

/** The members that a layout has for one object. */
class Members {
  readonly #indexes: ReadonlyMap<string, number>;
  #lastKeys: readonly string[] = [];
  #lastPresent: readonly boolean[];

  constructor(names: readonly string[]) {
    this.#indexes = new Map(names.map((name, index) => [name, index]));
    this.#lastPresent = names.map(() => false);
  }

  /** For each member, whether the object has it. Null if the object has others, or is no plain object. */
  presentIn(object: object): readonly boolean[] | null {
    if (getPrototypeOf(object) !== OBJECT_PROTOTYPE || getOwnPropertySymbols(object).length > 0) return null;
    const keys = keysOf(object);
    if (areSameKeys(keys, this.#lastKeys)) return this.#lastPresent;
    const present = this.#lastPresent.map(() => false);
    for (const key of keys) {
      const index = this.#indexes.get(key);
      if (index === undefined) return null;
      present[index] = true;
    }
    this.#lastKeys = keys;
    this.#lastPresent = present;
    return present;
  }
}

/** Adds a list to a walk, and returns its length; -1 if the list is too long or no plain list. */
function beginList(list: unknown[], walk: Walk): number {
  if (getPrototypeOf(list) !== ARRAY_PROTOTYPE || getOwnPropertySymbols(list).length > 0) return -1;
  const { length } = list;
  if (typeof length !== "number" || length >>> 0 !== length || walk.fields.length + length >= FIELDS_MAX)
    return -1;
  walk.fields.push(length + 1);
  walk.parts += length;
  walk.lists ??= [];
  walk.lists.push(list, length);
  return length;
}

function declareWalk(code: GeneratedCode, { members, item }: RowLayout): string {
  const list = item && [
    `const length = ${code.value(beginList)}(value, walk);`,
    "for (let at = 0; at < length; at += 1) {",
    "const part = value[at];",
    "if (part === undefined) return false;",
    walkOfPart(code, item),
    "}",
    "return length >= 0;",
  ];
  const object = members && [
    `const has = ${code.value(new Members(members.map(([name]) => name)))}.presentIn(value);`,
    `if (has === null || fields.length + ${members.length} >= ${FIELDS_MAX}) return false;`,
    `fields.push(${OBJECT});`,
    "walk.objects.push(value);",
    "let part;",
    ...members.flatMap(([name, layout], index) => [
      `part = has[${index}] ? value[${code.name(name)}] : undefined;`,
      `if (part !== undefined) { walk.parts += 1; walk.nameBytes += ${name.length + NAME_PUNCTUATION}; }`,
      walkOfPart(code, layout),
    ]),
    "return true;",
  ];
  return code.declare("value, walk", [
    "const { fields } = walk;",
    'if (typeof value !== "object" || value === null) { fields.push(value); return typeof value !== "number"; }',
    `if (${code.value(isArray)}(value)) {`,
    ...(list ?? ["return false;"]),
    "}",
    ...(object ?? ["return false;"]),
  ]);
}

function walkOfPart(code: GeneratedCode, layout: RowLayout): string {
  return holdsContainers(layout)
    ? `if (!${declareWalk(code, layout)}(part, walk)) return false;`
    : 'if (typeof part === "object" && part !== null) return false; fields.push(part);';
}

function declareBuild(code: GeneratedCode, { members = [], item }: RowLayout): string {
  const names = members.map(([name]) => code.name(name));
  const list = item && [
    `if (first !== ${OBJECT}) {`,
    "const list = [];",
    `for (let left = first - 1; left > 0; left -= 1) list.push(${buildOfPart(code, item)});`,
    "return list;",
    "}",
  ];
  return code.declare("building", [
    "const { fields } = building;",
    "const first = fields[building.at++];",
    'if (typeof first !== "number") return first;',
    "building.containers += 1;",
    ...(list ?? []),
    ...members.map(([, layout], index) => `const m${index} = ${buildOfPart(code, layout)};`),
    // A literal is faster, and gives the object all its room at once.
    `if (${["true", ...names.map((_, index) => `m${index} !== undefined`)].join(" && ")})`,
    `return { ${names.map((name, index) => `${name}: m${index}`).join(", ")} };`,
    "const object = {};",
    ...names.map((name, index) => `if (m${index} !== undefined) object[${name}] = m${index};`),
    "return object;",
  ]);
}

function buildOfPart(code: GeneratedCode, layout: RowLayout): string {
  return holdsContainers(layout) ? `${declareBuild(code, layout)}(building)` : "fields[building.at++]";
}
