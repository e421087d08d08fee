import { DecodeError } from "@destiny/core/wire/reader";
import type { MachineReport } from "./epoch-messages.ts";

/** Returns a copy of a valid value. Throws `DecodeError` for any other. */
type ValueReader = (value: unknown) => unknown;

/** A sentence for operators is cut to this many characters. */
const SENTENCE_LENGTH_MAX = 4_096;

function refuse(): never {
  throw new DecodeError("the answer is no list of epochs");
}

const text = (value: unknown): string => (typeof value === "string" ? value : refuse());
const sentence: ValueReader = (value) => text(value).slice(0, SENTENCE_LENGTH_MAX);
const number: ValueReader = (value) => (typeof value === "number" ? value : refuse());
const boolean: ValueReader = (value) => (typeof value === "boolean" ? value : refuse());
const orNull =
  (read: ValueReader): ValueReader =>
  (value) =>
    value === null ? null : read(value);
const listOf =
  (read: ValueReader): ValueReader =>
  (value) =>
    Array.isArray(value) ? value.map(read) : refuse();
const objectOf =
  (fields: Record<string, ValueReader>): ValueReader =>
  (value) => {
    if (typeof value !== "object" || value === null) refuse();
    const entries = Object.entries(fields).map(([name, read]) => [name, read(Reflect.get(value, name))]);
    return Object.fromEntries(entries.filter(([, field]) => field !== undefined));
  };

const optionalDigest: ValueReader = (value) =>
  value === undefined || /^[0-9a-f]{64}$/.test(text(value)) ? value : refuse();
const optionalVersions: ValueReader = (value) => (value === undefined ? value : listOf(sentence)(value));
const address = objectOf({ host: text, port: number });

const report = objectOf({
  hostKey: text,
  role: sentence,
  epoch: number,
  serial: number,
  pending: orNull(objectOf({ change: text, digest: text, ready: listOf(text), readmitted: listOf(text) })),
  unready: orNull(sentence),
  failure: orNull(sentence),
  fetched: orNull(number),
  isStable: boolean,
  isHttpOpen: (value) => (value === undefined ? value : boolean(value)),
  engine: objectOf({ version: sentence, featureLevel: number }),
  services: listOf(objectOf({ name: sentence, version: sentence })),
  programDigest: optionalDigest,
  loadedDigest: optionalDigest,
  outsideRealm: optionalVersions,
  effects: optionalVersions,
  sharingGlobals: optionalVersions,
  needingRaise: optionalVersions,
  flaws: (value) =>
    value === undefined ? value : listOf(objectOf({ version: sentence, flaw: sentence }))(value),
  signers: listOf(
    orNull(objectOf({ bootEpoch: number, identityKey: text, shareKey: text, shareProof: text })),
  ),
  standbyKey: orNull(objectOf({ publicKey: text, proof: text })),
  addresses: listOf(
    objectOf({ mesh: address, client: address, http: orNull(address), status: orNull(address) }),
  ),
});

/**
 * Copies the known fields of a report from another machine's parsed JSON, and drops all others. Throws
 * `DecodeError` if a field has the wrong type.
 */
export function readMachineReport(value: unknown): MachineReport {
  return report(value) as MachineReport;
}
