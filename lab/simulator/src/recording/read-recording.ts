import { EVENTS_MAX, FORMAT, type Header, type RecordedEvent, type Recording, VERSION } from "./format.ts";
import { eventProblem, headerProblem, linkProblem } from "./shapes.ts";

/**
 * Thrown for a file that is not a recording or is damaged. The message names the flaw, and never quotes the
 * file.
 */
export class RecordingError extends Error {
  override readonly name = "RecordingError";
}

type Json = Record<string, unknown>;

/**
 * Reads the text of a trace file: a line of JSON for the header, then one for each event. Throws
 * {@link RecordingError} unless every field has its type, every reference leads to an event of the right
 * type, and every cause comes before its consequence.
 */
export function parseRecording(text: string): Recording {
  const lines = linesOf(text.startsWith("\uFEFF") ? text.slice(1) : text);
  const { count, header } = headerOf(lines.next().value ?? "");
  const events: RecordedEvent[] = [];
  for (const line of lines) {
    if (events.length === count) throw new RecordingError(`the trace has more than its ${count} events`);
    const json = objectOf(line);
    if (json === null && lines.next().done === true) break;
    events.push(eventOf(json, events, header));
  }
  if (events.length < count) {
    throw new RecordingError(
      `the trace ends after ${events.length} of ${count} events: record or copy it again`,
    );
  }
  const recording = { header, events };
  const problem = linkProblem(recording);
  if (problem !== null) throw new RecordingError(`the trace is damaged: ${problem}`);
  return recording;
}

/**
 * The lines of a recording's file, without line ends. A later copy of a broadcast has the first copy's id as
 * its fields.
 */
export function* recordingLines({ header, events }: Recording): Generator<string> {
  yield JSON.stringify({ format: FORMAT, version: VERSION, events: events.length, ...header });
  const firstWith = new Map<object, number>();
  for (const event of events) {
    const first = event.type === "message" ? firstWith.get(event.fields) : undefined;
    if (event.type === "message" && first === undefined) firstWith.set(event.fields, event.id);
    yield JSON.stringify(first === undefined ? event : { ...event, fields: first });
  }
}

function* linesOf(text: string): Generator<string, undefined> {
  for (let start = 0; start < text.length;) {
    const found = text.indexOf("\n", start);
    const end = found < 0 ? text.length : found;
    const line = text.slice(start, end).trim();
    if (line !== "") yield line;
    start = end + 1;
  }
}

function objectOf(line: string): Json | null {
  try {
    const json: unknown = JSON.parse(line);
    return typeof json === "object" && !Array.isArray(json) ? (json as Json | null) : null;
  } catch {
    return null;
  }
}

function headerOf(line: string): { readonly count: number; readonly header: Header } {
  const json = objectOf(line);
  if (json === null && line.startsWith(`{"format":"${FORMAT}"`)) {
    throw new RecordingError("the trace ends within its first line: record or copy it again");
  }
  const { format, version, events: count, ...header } = json ?? {};
  if (format !== FORMAT) {
    throw new RecordingError(
      "this is not a trace: make one with destiny sim --trace or destiny check --trace",
    );
  }
  if (version !== VERSION) {
    throw new RecordingError(
      `the trace is not in version ${VERSION} of the format: record it again with this program`,
    );
  }
  if (typeof count !== "number" || !Number.isInteger(count) || count < 0 || count > EVENTS_MAX) {
    throw new RecordingError(`the trace is damaged: the number of events is not between 0 and ${EVENTS_MAX}`);
  }
  const problem = headerProblem(header);
  if (problem !== null) throw new RecordingError(`the trace is damaged: in the header, ${problem}`);
  return { count, header: header as unknown as Header };
}

function eventOf(json: Json | null, earlier: readonly RecordedEvent[], header: Header): RecordedEvent {
  const id = earlier.length;
  if (json === null) throw new RecordingError(`the trace is damaged: event ${id} is not a JSON object`);
  const first = typeof json["fields"] === "number" ? earlier[json["fields"]] : undefined;
  const isCopy = first?.type === "message";
  // The fields of the first copy were checked with the first copy.
  if (isCopy) json["fields"] = {};
  const problem = eventProblem(json, id, header.parties.length);
  if (problem !== null) throw new RecordingError(`the trace is damaged: in event ${id}, ${problem}`);
  if (isCopy) json["fields"] = first.fields;
  return json as unknown as RecordedEvent;
}
