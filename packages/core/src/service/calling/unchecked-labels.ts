// A writer chooses a label's entry and readers. Without `require`, the state could keep a value that its reader cannot open.
import type { HeldState } from "../storage/held-state.ts";
import type { DeclaredValue } from "../values/declared/declared-schema.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";

/** The sealed arguments of the running command on which it has not called `require`: their names, by {@link markOf}. */
let unchecked: Map<string, string> | undefined;
/** The events and scheduled calls that the command has made while there were such arguments. */
let outputs: Uint8Array[] = [];

/** The text that each copy of a sealed value, a grant or a reference has. */
function markOf(value: unknown): string {
  const { attachment, sealed } = Object(value);
  return attachment ?? sealed;
}

/** Begins to watch the sealed values, grants and attachments that a command's schema has found. */
export function watchLabels(found: readonly DeclaredValue[]): void {
  for (const { declaration, value } of found) {
    if (declaration.sealed === undefined) continue;
    unchecked ??= new Map();
    unchecked.set(markOf(value), declaration.sealed.name);
  }
}

/** To be called when a value has passed `require`. */
export function noteChecked(value: unknown): void {
  if (unchecked === undefined) return;
  const mark = markOf(value);
  if (typeof mark === "string") countSize(SIZE_STEPS.character * mark.length);
  unchecked.delete(mark);
}

/** Returns the JSON of an event or a scheduled call, and keeps it for {@link refuseUnchecked}. */
export function notedOutput(json: Uint8Array): Uint8Array {
  if (unchecked !== undefined && unchecked.size > 0) outputs.push(json.slice());
  return json;
}

/** Throws if the command, which has returned, has stored, emitted or scheduled an unchecked argument. */
export function refuseUnchecked(command: string, state: Pick<HeldState<unknown>, "pendingWrites">): void {
  if (unchecked === undefined || unchecked.size === 0) return;
  const writes = state.pendingWrites();
  const text = writes === "unreadable" ? undefined : [...outputs, ...writes].map(textOf).join();
  for (const [mark, name] of unchecked) {
    countSize(SIZE_STEPS.measuredByte * (text?.length ?? 0));
    if (text?.includes(mark) === false) continue;
    throw new Error(
      `${command} keeps a sealed ${name} whose label it has not checked: ` +
        "call require(value, { entry, readers }) of its declaration",
    );
  }
}

/** To be called when a call has ended. */
export function endLabelWatch(): void {
  if (unchecked === undefined) return;
  unchecked = undefined;
  outputs = [];
}

const PIECE = 4_096;

/** One character for each byte, because an entry need not be UTF-8. */
function textOf(bytes: string | Uint8Array): string {
  countSize(SIZE_STEPS.writtenByte * bytes.length);
  if (typeof bytes === "string") return bytes;
  let text = "";
  for (let at = 0; at < bytes.length; at += PIECE)
    text += String.fromCharCode(...bytes.subarray(at, at + PIECE));
  return text;
}
