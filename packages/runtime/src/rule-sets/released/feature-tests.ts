// Under rules before "0.7", a module loads among the built-ins that Node 20 lacks, and a call finds them undefined. A module
// that tests for one while it loads would therefore choose code that cannot run (docs/adr/node-versions.md).

import { fileURLToPath } from "node:url";
import { callersOf } from "../../determinism/guard/call-sites.ts";
import { ABSENT_MEMBERS, type StandIn } from "../../determinism/portable/portable-built-ins.ts";
import { withoutLiterals } from "../../instrumentation/syntax.ts";
import { sourceOf } from "../../loading/import-copy.ts";
import type { ProgramModule } from "../../loading/program-trace.ts";
import { inScope } from "../../program/command-scope.ts";
import { loadedSourceOf } from "./locate-caller.ts";

/** The text before a member's name, such as `globalThis.` or `new Uint8Array(0)`. */
const RECEIVER = String.raw`[\s(]*(?:new )?[\w$.?()[\]]{0,80}?`;
/** What follows a tested value. */
const CONDITION = String.raw`\s*(?:\?|\|\||&&|[!=]=)`;
/** What follows a value that must exist, because the code calls it or reads a member such as `call`. */
const USE = String.raw`\s*[(.]`;
/** An optional call may be a use or a test. */
const OPTIONAL_CALL = String.raw`\s*\?\.\(`;

/** Removes the spaces that a formatter writes, or that Node leaves in place of a type, inside a chain of members. */
const compact = (code: string): string => code.replaceAll(/\s+/g, " ").replaceAll(/ (?=[().])/g, "");

/** How a program spells a member: `Temporal`, `RegExp.escape`, or `.toHex` for a method of instances. */
function spellingOf(owner: object, name: string): string {
  if (Object.hasOwn(owner, "constructor")) return String.raw`\.${name}\b`;
  if (Object.hasOwn(owner, "globalThis")) return String.raw`\b${name}\b`;
  const ownerName = typeof owner === "function" ? owner.name : Reflect.get(owner, Symbol.toStringTag);
  return String.raw`\b${ownerName}\)?\??\.${name}\b`;
}

/** Whether a module's code asks if a built-in exists. No trap can tell such a read from one that keeps the built-in. */
export function testsFor(text: string, owner: object, name: string): boolean {
  if (!text.includes(name)) return false;
  const member = spellingOf(owner, name);
  const operand = String.raw`(?:\btypeof\b|!|&&|\b(?:if|Boolean)\s*\()${RECEIVER}${member}(?![.(])`;
  const test = new RegExp(String.raw`${operand}|${member}${CONDITION}|["']${name}["']\s*in\b`);
  return test.test(compact(text)) && test.test(compact(withoutLiterals(text, name)));
}

/** Whether code reads a global as in `globalThis.Temporal`, which unlike the plain name allows it to be missing. */
export function readsAsMember(text: string, name: string): boolean {
  const member = new RegExp(String.raw`\.${name}\b|\[["']${name}["']\]`);
  return member.test(text) && member.test(withoutLiterals(text, name));
}

/** The path of the module in which a frame lies. */
export function pathOf(frame: NodeJS.CallSite | undefined): string {
  const file = frame?.getFileName() ?? "";
  return file.startsWith("file:") ? fileURLToPath(file) : file;
}

/** Functions whose results depend only on their arguments. The globals, with `Temporal`'s clock, are not among them. */
const FUNCTIONS = ABSENT_MEMBERS.filter(([owner]) => owner !== globalThis).map(([owner, name]) => ({
  owner,
  name,
  native: Object.getOwnPropertyDescriptor(owner, name)?.value as unknown,
}));

/** By `position script`: the function that a script calls there, and for which it also tests. A script is a path or a hash. */
const testedCalls = new Map<string, (typeof FUNCTIONS)[number]>();
const notedScripts = new Set<string>();
let isUntraced = false;

/** The positions at which a module uses a built-in for which it tests. An optional call is a use only beside another test. */
function usesOfTested(text: string, owner: object, name: string): number[] {
  if (!testsFor(text, owner, name)) return [];
  const withPlainCalls = text.replaceAll(new RegExp(`${name}${OPTIONAL_CALL}`, "g"), `${name}(`);
  const use = testsFor(withPlainCalls, owner, name) ? `${USE}|${OPTIONAL_CALL}` : USE;
  return [...text.matchAll(new RegExp(String.raw`(?<=\.)${name}(?:${use})`, "g"))].map(({ index }) => index);
}

function noteText(script: string, text: string): void {
  // Only some loaders drop a byte order mark.
  for (const each of FUNCTIONS)
    for (const index of usesOfTested(text, each.owner, each.name))
      for (const position of [index, index + 1]) testedCalls.set(`${position} ${script}`, each);
}

/** Prepares {@link testedFunction} for a program. It takes the modules as they were loaded, because files can change. */
export function noteTestedCalls(modules: readonly ProgramModule[]): void {
  for (const module of modules)
    if (!/\.(json|node)$/.test(module.path) && FUNCTIONS.some(({ name }) => module.content.includes(name)))
      noteText(module.path, sourceOf(module));
}

/** Prepares {@link testedFunction} for a program whose modules are unknown. It then asks V8 for the text of each caller. */
export function noteUntracedProgram(): void {
  isUntraced = true;
}

function functionAt(frame: NodeJS.CallSite | undefined, script: string, name: string): unknown {
  const called = testedCalls.get(`${frame?.getPosition()} ${script}`);
  return called?.name === name ? called.native : undefined;
}

/**
 * Outside the realm, Node has loaded the modules, and their tests have succeeded. So a module can call what it tests
 * for. Every other read, also a test inside a call, finds nothing.
 */
export const testedFunction: StandIn = (name, getter) => {
  if (isUntraced) return testedFunctionInScript(name, getter);
  if (testedCalls.size === 0) return undefined;
  const frame = callersOf(getter, 1)?.[0];
  return functionAt(frame, pathOf(frame), name);
};

/** As {@link testedFunction}, from the caller's script. A test needs this, because it has imported the modules itself. */
export const testedFunctionInScript: StandIn = (name, getter) => {
  if (!FUNCTIONS.some((each) => each.name === name)) return undefined;
  const frame = callersOf(getter, 1)?.[0];
  if (frame === undefined) return undefined;
  const script = frame.getScriptHash();
  if (!notedScripts.has(script)) {
    inScope("replica", () => noteText(script, loadedSourceOf(frame) ?? ""));
    notedScripts.add(script);
  }
  return functionAt(frame, script, name);
};
