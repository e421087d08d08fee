import type { MachineReport } from "./epoch-messages.ts";

type Test = (value: unknown) => boolean;

const text: Test = (value) => typeof value === "string";
const number: Test = (value) => typeof value === "number";
const orNull =
  (test: Test): Test =>
  (value) =>
    value === null || test(value);
const listOf =
  (test: Test): Test =>
  (value) =>
    Array.isArray(value) && value.every(test);
const objectOf =
  (tests: Record<string, Test>): Test =>
  (value) =>
    typeof value === "object" &&
    value !== null &&
    Object.entries(tests).every(([name, test]) => test(Reflect.get(value, name)));

const address = objectOf({ host: text, port: number });

const REPORT = objectOf({
  hostKey: text,
  role: text,
  epoch: number,
  serial: number,
  pending: orNull(objectOf({ change: text, digest: text, ready: listOf(text), readmitted: listOf(text) })),
  unready: orNull(text),
  failure: orNull(text),
  fetched: orNull(number),
  isStable: (value) => typeof value === "boolean",
  engine: objectOf({ version: text, featureLevel: number }),
  services: listOf(objectOf({ name: text, version: text })),
  signers: listOf(
    orNull(objectOf({ bootEpoch: number, identityKey: text, shareKey: text, shareProof: text })),
  ),
  standbyKey: orNull(objectOf({ publicKey: text, proof: text })),
  addresses: listOf(
    objectOf({ mesh: address, client: address, http: orNull(address), status: orNull(address) }),
  ),
});

/**
 * Whether parsed JSON from another machine has the fields and types of a report. The content of strings is
 * not checked.
 */
export function isMachineReport(value: unknown): value is MachineReport {
  return REPORT(value);
}
