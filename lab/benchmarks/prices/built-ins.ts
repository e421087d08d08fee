// An operation for each name in listed-globals.txt, which a test keeps equal to what a service can reach.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { TEMPORAL_RECEIVERS } from "../temporal-receivers.ts";
import { type Choose, itemsOf, type Operation } from "./case.ts";
import { caseOf } from "./operands.ts";

/** Instances of the classes for which `new` without arguments gives no large one. */
const RECEIVERS: Record<string, string> = {
  ...TEMPORAL_RECEIVERS,
  Array: "$list ¦ $list ¦ $list ¦ $list ¦ $exotic",
  ArrayBuffer: "new ArrayBuffer(N) ¦ new ArrayBuffer(N, { maxByteLength: 64 * N })",
  BigInt: "$bigint",
  BigInt64Array: "$bytes",
  Buffer: 'Buffer.alloc(N, "a") ¦ Buffer.alloc(N, 255)',
  DataView: "new DataView(new ArrayBuffer(N))",
  Date: "new Date(1e12)",
  Error: "new Error($text)",
  Function: "$callback",
  Iterator: "$list ¦ $set",
  "Iterator.from": "$list ¦ $set",
  Map: "$map",
  Number: "$number",
  Object: "$any",
  Promise: "Promise.resolve(1)",
  RegExp: "$pattern",
  Set: "$set",
  String: "$text",
  Symbol: "Symbol($text)",
  URL: 'new URL("https://shop.example/?" + $text)',
  URLSearchParams: 'new URLSearchParams($text) ¦ new URLSearchParams("b=1&a=2&".repeat(N / 8))',
  Uint8Array: "new Uint8Array(N)",
  WeakRef: "new WeakRef({})",
};

const ARGUMENTS = [
  ...["", "", "", ""],
  ...itemsOf(`
    $any ¦ $any ¦ $text ¦ $text ¦ $list ¦ $object ¦ $bytes ¦ $number ¦ $number ¦ $word ¦ $callback ¦ $callback ¦ $pattern ¦ $iterable
    $any, $any ¦ $any, $same ¦ $number, $number ¦ $number, $any ¦ $text, $word ¦ $word, $text ¦ $pattern, $text ¦ $object, $text
    $iterable, $callback ¦ $callback, $any ¦ $any, $any, $any ¦ $data, null, $number ¦ ...$list`),
];

/** The ways to call `target`, which is the member `name` of `self`. */
function callsOf(self: string, name: string, target: string, args: string): string[] {
  const direct = `${self}.${name}(${args})`.replace("globalThis.", "");
  return [
    ...[direct, direct, direct, direct],
    `${self}[name](${args})`,
    `${self}?.${name}?.(${args})`,
    `${target}.call(${self}, ${args})`,
    `alias.apply(${self}, [${args}])`,
    `alias.bind(${self})(${args})`,
    `Reflect.apply(alias, ${self}, [${args}])`,
    `[${args || "undefined"}].map(alias, ${self})`,
    `$list.map(alias, ${self})`,
  ];
}

/** Whether Node has this member as a getter, which no case could call. */
function isAccessor(type: string, name: string): boolean {
  const made = type.split(".").reduce((owner, key) => Object(owner[key]), Object(globalThis));
  const owners = type === "globalThis" ? [] : [made, Object(made.prototype)];
  return owners.some((owner) => Object.getOwnPropertyDescriptor(owner, name)?.get !== undefined);
}

function formOf(owner: string, name: string, choose: Choose): string {
  const [type = "", inherited] = owner.split(".prototype");
  const isIterator = type.startsWith("Iterator") && inherited !== undefined;
  const instance = isIterator ? "self.values()" : "self";
  const self = inherited === undefined ? owner.replace("BigInt64Array.__proto__", "Float64Array") : instance;
  const target = `${isIterator ? "[].values()" : owner}.${name}`;
  const args = choose(ARGUMENTS);
  const accesses = [`${self}[name]`, `${self}[name] = $any`];
  const calls = callsOf(self, name, target, args);
  if (inherited === undefined) calls.push(`alias(${args})`);
  const direct = `new ${target.replace("globalThis.", "")}(${args})`;
  const made = /^[A-Z]/.test(name)
    ? [direct, direct, `new alias(${args})`, `Reflect.construct(alias, [${args}])`]
    : [];
  const uses = isAccessor(type, name) ? accesses : [...calls, ...accesses, ...made, ...made, ...made];
  const form = choose(uses);
  const declared = [
    inherited !== undefined && `const self = ${choose(itemsOf(RECEIVERS[type] ?? `new ${type}()`))}`,
    form.includes("[name]") && `const name = ${JSON.stringify(name)}`,
    form.includes("alias") && `const alias = ${target}`,
  ];
  return `${declared.filter(Boolean).join("; ")} » ${form}`;
}

function expressionOf(path: string): string {
  if (path === "global") return "globalThis";
  return path.replace(/^node:([\w/]+)/, (_, name: string) => `node.${name.replace("/", "_")}`);
}

/** The listed built-ins of a checkout. */
export function builtInsOf(checkout: string): Operation[] {
  const listed = readFileSync(join(checkout, "packages/runtime/src/realm/listed-globals.txt"), "utf8");
  return itemsOf(listed).flatMap((line) => {
    const [path = "", names = ""] = line.split(": ");
    return names.split(" ").map(
      (name): Operation => ({
        family: "built-in",
        name: `${path}.${name}`,
        draw: (choose) => caseOf(formOf(expressionOf(path), name, choose), choose),
      }),
    );
  });
}
