// Under rules before "0.7", a module loads among the built-ins that Node 20 lacks, and a call finds them undefined. A module
// that tests for one while it loads would therefore choose code that cannot run (docs/adr/node-versions.md).

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { callersOf } from "../../determinism/guard/call-sites.ts";
import { ABSENT_MEMBERS, type StandIn } from "../../determinism/portable/portable-built-ins.ts";
import { withoutLiterals } from "../../instrumentation/syntax.ts";
import { sourceOf } from "../../loading/import-copy.ts";
import type { ProgramModule } from "../../loading/program-trace.ts";
import { inScope } from "../../program/command-scope.ts";

/** The text before a member's name, such as `globalThis.` or `new Uint8Array(0)`. */
const RECEIVER = String.raw`[\s(]*(?:new )?[\w$.?()[\]]{0,80}?`;
/** What follows a tested value. */
const CONDITION = String.raw`\s*(?:\?|\|\||&&|[!=]=)`;

/** How a program spells a member: `Temporal`, `RegExp.escape`, or `.toHex` for a method of instances. */
function spellingOf(owner: object, name: string): string {
  if (Object.hasOwn(owner, "constructor")) return String.raw`\.${name}\b`;
  if (Object.hasOwn(owner, "globalThis")) return String.raw`\b${name}\b`;
  const ownerName = typeof owner === "function" ? owner.name : Reflect.get(owner, Symbol.toStringTag);
  return String.raw`\b${ownerName}\??\.${name}\b`;
}

/** Whether a module's code asks if a built-in exists. No trap can tell such a read from one that keeps the built-in. */
export function testsFor(text: string, owner: object, name: string): boolean {
  if (!text.includes(name)) return false;
  const member = spellingOf(owner, name);
  const operand = String.raw`(?:\btypeof\b|!|&&|\b(?:if|Boolean)\s*\()${RECEIVER}${member}(?![.(])`;
  const test = new RegExp(String.raw`${operand}|${member}${CONDITION}|["']${name}["']\s*in\b`);
  return test.test(text) && test.test(withoutLiterals(text, name));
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

/** By `position path`: the function that a module calls there, and for which it also tests. */
const testedCalls = new Map<string, (typeof FUNCTIONS)[number]>();
const readFiles = new Set<string>();
let isUntraced = false;

function noteText(path: string, text: string): void {
  // Only some loaders drop a byte order mark.
  for (const each of FUNCTIONS.filter(({ owner, name }) => testsFor(text, owner, name)))
    for (const { index } of text.matchAll(new RegExp(String.raw`(?<=\.)${each.name}\(`, "g")))
      for (const position of [index, index + 1]) testedCalls.set(`${position} ${path}`, each);
}

/** Prepares {@link testedFunction} for a program. It takes the modules as they were loaded, because files can change. */
export function noteTestedCalls(modules: readonly ProgramModule[]): void {
  for (const module of modules)
    if (!/\.(json|node)$/.test(module.path) && FUNCTIONS.some(({ name }) => module.content.includes(name)))
      noteText(module.path, sourceOf(module));
}

/** Prepares {@link testedFunction} for a program whose modules are unknown. It then reads the file of each caller. */
export function noteUntracedProgram(): void {
  isUntraced = true;
}

function functionAt(frame: NodeJS.CallSite | undefined, name: string): unknown {
  const called = testedCalls.get(`${frame?.getPosition()} ${pathOf(frame)}`);
  return called?.name === name ? called.native : undefined;
}

/**
 * Outside the realm, Node has loaded the modules, and their tests have succeeded. So a module can call what it tests
 * for. Every other read, also a test inside a call, finds nothing.
 */
export const testedFunction: StandIn = (name, getter) => {
  if (isUntraced) return testedFunctionInFile(name, getter);
  return testedCalls.size === 0 ? undefined : functionAt(callersOf(getter, 1)?.[0], name);
};

/** As {@link testedFunction}, from the caller's file. A test needs this, because it has imported the modules itself. */
export const testedFunctionInFile: StandIn = (name, getter) => {
  const frame = callersOf(getter, 1)?.[0];
  const path = pathOf(frame);
  if (!readFiles.has(path)) {
    readFiles.add(path);
    inScope("replica", () => noteText(path, textAt(path)));
  }
  return functionAt(frame, name);
};

function textAt(path: string): string {
  try {
    return new TextDecoder().decode(readFileSync(path));
  } catch {
    // Generated code and Node's own modules have no file.
    return "";
  }
}
