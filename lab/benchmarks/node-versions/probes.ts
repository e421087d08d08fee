// What is compared: general cases for each name in listed-globals.txt, and further cases for what reads a format.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { TEMPORAL_RECEIVERS } from "../temporal-receivers.ts";
import { FORMAT_CASES } from "./format-cases.ts";
import { itemsOf, listed, type Pool, poolsOf } from "./operands.ts";
import { TEMPORAL_CASES } from "./temporal-cases.ts";

/** An expression, and the number of its cases. In the expression, `name` is the last part of the subject. */
export interface Probe {
  readonly subject: string;
  readonly expression: string;
  /** The pools of the expression's operands. */
  readonly pools: readonly string[];
  readonly count: number;
}

const TYPED = "Uint8Array.of(3, 1, 2) ¦ Float64Array.of(NaN, -0, 0, 1.5) ¦ BigInt64Array.of(2n, -1n)";
const ITERATORS =
  "[1, 2].values() ¦ Iterator.from({ next: () => ({ done: true }) }) ¦ [1, 2].values().map((x) => x)";
/** Instances of the classes for which `new` without arguments gives no useful one. */
const RECEIVERS: Record<string, string> = {
  ...TEMPORAL_RECEIVERS,
  AggregateError: "new AggregateError([1])",
  Array: '[3, 1, 2] ¦ [] ¦ ["b", , undefined, ["a"]] ¦ Object.freeze([2, 1])',
  ArrayBuffer: "new ArrayBuffer(4) ¦ new ArrayBuffer(4, { maxByteLength: 8 })",
  BigInt: "-5n ¦ 10n ** 30n",
  BigInt64Array: TYPED,
  Boolean: "true",
  Buffer: 'Buffer.from("abababababababa\\x80", "latin1") ¦ Buffer.alloc(0)',
  DataView: "new DataView(new ArrayBuffer(9))",
  Date: "new Date(1e12) ¦ new Date(NaN) ¦ new Date(-8.64e15)",
  Function: "function f(a) { return [this, a]; } ¦ Math.max",
  Iterator: ITERATORS,
  "Iterator.from": ITERATORS,
  Map: 'new Map([[1, 2], ["a", 3]])',
  Number: "0.5 ¦ -1234.5678 ¦ 1e21 ¦ NaN",
  Object: "{ a: 1 } ¦ Object.freeze({ a: 1 })",
  Promise: "Promise.resolve(1)",
  RegExp: "/a/ ¦ /(?<n>a)|(b)/dgiu ¦ /[\\w--b]/vy",
  Set: 'new Set([1, "a"])',
  String: '"" ¦ "a12 Ab" ¦ " ß😀\\ud800"',
  Symbol: 'Symbol("s")',
  URL: 'new URL("https://u:p@a.example:8/b?c=d#e") ¦ new URL("x:a")',
  URLSearchParams: 'new URLSearchParams("b=1&a=2&a=1") ¦ new URL("http://a/?a=%20~").searchParams',
  WeakRef: "new WeakRef({})",
  "node:crypto.KeyObject": "privateKey() ¦ node.crypto.createPublicKey(privateKey())",
};

function expressionOf(path: string): string {
  if (path === "global") return "globalThis";
  return path.replace(/^node:([\w/]+)/, (_, name: string) => `node.${name.replace("/", "_")}`);
}

const ARGUMENTS = ["", "$any", "$run", "$few, $few", "$any, $any", "$few, $few, $few"];

/** The general cases of a member. They do not depend on what the member does, so a new member has them too. */
function generalCases(path: string, name: string, pools: Record<string, Pool>): string[] {
  const [type = "", inherited] = path.split(".prototype");
  if (inherited === undefined) {
    const owner = `the${path.replaceAll(/\W/g, "")}`;
    pools[owner] ??= listed(expressionOf(path).replace("BigInt64Array.__proto__", "Float64Array"));
    const calls = ARGUMENTS.map((args) => `use($${owner}, name, ${args})`);
    const made = ARGUMENTS.map((args) => `new $${owner}[name](${args})`);
    return /^[A-Z]\w*[a-z]|^URL$/.test(name) ? [...calls, ...made] : calls;
  }
  const self = `a${type.replaceAll(/\W/g, "")}`;
  pools[self] ??= listed(RECEIVERS[type] ?? `new ${expressionOf(type)}()`);
  return [
    ...ARGUMENTS.map((args) => `useOn($${self}, name, ${args})`),
    `Reflect.apply($${self}[name], $any, [$few])`,
    ...(type === "String" ? [`use($run, name)`] : []),
  ];
}

/** The probes for the listed built-ins of a checkout, and the pools that they name. */
export function probesOf(
  checkout: string,
  isShort: boolean,
): { probes: Probe[]; pools: Record<string, Pool> } {
  const pools = poolsOf(isShort);
  const probeOf = (subject: string, expression: string, drawn: number, complete: number): Probe => {
    const names = Array.from(expression.matchAll(/\$(\w+)/g), ([, name = ""]) => name);
    const sizes = names.map((name) => (pools[name] as Pool).size);
    const all = sizes.reduce((product, size) => product * size, 1);
    const count = Math.min(all, Math.max(drawn, ...sizes.filter((size) => size <= complete)));
    return { subject, expression, pools: names, count };
  };
  const list = readFileSync(join(checkout, "packages/runtime/src/realm/listed-globals.txt"), "utf8");
  const general = itemsOf(list).flatMap((line) => {
    const [path = "", names = ""] = line.split(": ");
    return names
      .split(" ")
      .flatMap((name) =>
        generalCases(path, name, pools).map((each) =>
          isShort
            ? probeOf(`${path}.${name}`, each, each.includes("$run") ? 1 : 12, 0)
            : probeOf(`${path}.${name}`, each, 250, 1_000),
        ),
      );
  });
  const ofTemporal = Object.entries(TEMPORAL_CASES).filter(([name]) =>
    general.some(({ subject }) => subject === name),
  );
  const formats = [...Object.entries(FORMAT_CASES), ...ofTemporal].flatMap(([subject, cases]) =>
    itemsOf(cases).map((each) => probeOf(subject, each, isShort ? 256 : 10_000, 2 ** 21)),
  );
  return { probes: [...general, ...formats], pools };
}
