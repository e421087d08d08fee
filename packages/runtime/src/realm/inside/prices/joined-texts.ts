// V8 joins two texts in constant time, and copies their characters when the result is first read. Texts have no
// identity, so the count knows a joined text by its length.
import { meter } from "../../metering/meter.ts";
import { chargeSize, perCall, STEPS } from "./sizes.ts";

const SHORT_TEXT = 48;
const JOIN_STEPS = 24;
/** For a text that is too short to be a long chain. */
const SMALL_JOIN_STEPS = 14;
const SLOTS = 0x1_0000;
/** V8 asks the system for the memory of each longer text. */
const LARGE_TEXT = 65_536;
/** A longer text may be a chain of so many parts that the collector is slow to follow it. */
const CHAINED_TEXT = 0x20_0000;

/** By length: how many joined texts have not been read. */
const unread = new Uint32Array(SLOTS);
/** By length: the characters of a dropped text, whose memory the next copy takes over. */
const reused = new Uint32Array(SLOTS);
let slotsUsed = 0;
let lastLength = -1;
const beginCall = perCall(() => {
  unread.fill(0, 0, slotsUsed);
  reused.fill(0, 0, slotsUsed);
  slotsUsed = 0;
  lastLength = -1;
});

function slotOf(text: string): number {
  beginCall();
  return text.length % SLOTS;
}

/** Notes the result of a concatenation. */
export function joined<Value>(text: Value, reusedLength = 0): Value {
  const isSmall = typeof text === "string" && text.length < LARGE_TEXT;
  chargeSize(isSmall ? SMALL_JOIN_STEPS : JOIN_STEPS);
  beginCall();
  lastLength = typeof text === "string" ? text.length : -1;
  if (typeof text !== "string" || text.length < SHORT_TEXT || meter.call === undefined) return text;
  if (text.length > CHAINED_TEXT) chargeSize(2 * JOIN_STEPS);
  const slot = slotOf(text);
  slotsUsed = Math.max(slotsUsed, slot + 1);
  unread[slot] = (unread[slot] as number) + 1;
  reused[slot] = reusedLength;
  return text;
}

/** As {@link joined}, where the result takes the place of the `earlier` text. */
export function appended(text: string, earlier: unknown): void {
  if (typeof earlier !== "string" || earlier.length < SHORT_TEXT) return void joined(text);
  const slot = slotOf(earlier);
  const length = Math.min(reused[slot] as number, earlier.length);
  unread[slot] = Math.max(0, (unread[slot] as number) - 1);
  reused[slot] = 0;
  joined(text, length);
}

/** Whether the text may be the one that was joined last. True at most once for each joined text. */
export function takeLastJoined(text: string): boolean {
  beginCall();
  if (text.length !== lastLength) return false;
  lastLength = -1;
  return true;
}

/** To be called before V8 reads a character of a value that may be a text. */
export function read<Value>(text: Value): Value {
  if (typeof text === "string" && text.length >= SHORT_TEXT) chargeCopy(text);
  return text;
}

function chargeCopy(text: string): void {
  const slot = slotOf(text);
  if (unread[slot] === 0) return;
  const { length } = text;
  const kept = Math.min(reused[slot] as number, length);
  unread[slot] = (unread[slot] as number) - 1;
  reused[slot] = length;
  chargeSize(STEPS.character * (length - kept) + kept / charactersPerStep(length));
}

/** For a copy into memory that an earlier copy has paid for. */
function charactersPerStep(length: number): number {
  if (length < LARGE_TEXT) return 28;
  return length < 2 * LARGE_TEXT ? 16 : 10;
}

/** Notes a part of a text. V8 does not copy a part of 13 characters or more, which therefore keeps the whole in memory. */
export function noteSlice(whole: unknown, part: string): void {
  if (part.length < 13 || typeof whole !== "string" || whole.length < SHORT_TEXT) return;
  reused[slotOf(whole)] = 0;
  // A tokenizer's rest would otherwise be taken for an earlier length of its output.
  if (part.length < whole.length) unread[slotOf(part)] = 0;
}
