import type { MachineReport } from "./epoch-messages.ts";

type ValueCheck = (value: unknown) => boolean;

const isText: ValueCheck = (value) => typeof value === "string";
const isNumber: ValueCheck = (value) => typeof value === "number";
const orNull =
  (test: ValueCheck): ValueCheck =>
  (value) =>
    value === null || test(value);
const listOf =
  (test: ValueCheck): ValueCheck =>
  (value) =>
    Array.isArray(value) && value.every(test);
const objectOf =
  (tests: Record<string, ValueCheck>): ValueCheck =>
  (value) =>
    typeof value === "object" &&
    value !== null &&
    Object.entries(tests).every(([name, test]) => test(Reflect.get(value, name)));

const isAddress = objectOf({ host: isText, port: isNumber });

const hasReportFields = objectOf({
  hostKey: isText,
  role: isText,
  epoch: isNumber,
  serial: isNumber,
  pending: orNull(
    objectOf({ change: isText, digest: isText, ready: listOf(isText), readmitted: listOf(isText) }),
  ),
  unready: orNull(isText),
  failure: orNull(isText),
  fetched: orNull(isNumber),
  isStable: (value) => typeof value === "boolean",
  engine: objectOf({ version: isText, featureLevel: isNumber }),
  services: listOf(objectOf({ name: isText, version: isText })),
  signers: listOf(
    orNull(objectOf({ bootEpoch: isNumber, identityKey: isText, shareKey: isText, shareProof: isText })),
  ),
  standbyKey: orNull(objectOf({ publicKey: isText, proof: isText })),
  addresses: listOf(
    objectOf({ mesh: isAddress, client: isAddress, http: orNull(isAddress), status: orNull(isAddress) }),
  ),
});

/**
 * Whether parsed JSON from another machine has the fields and types of a report. The content of strings is
 * not checked.
 */
export function isMachineReport(value: unknown): value is MachineReport {
  return hasReportFields(value);
}
