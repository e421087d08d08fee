import { crc32 } from "node:zlib";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Delivery } from "@destiny/core/ordering/orderer";
import type { ExecutedRequest } from "@destiny/core/replica/execution/executor";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { withoutVersion } from "@destiny/core/service/interface/version-tag";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import { decodeUserOperation, type UserOperation } from "@destiny/core/wire/clients/user-operations";
import { unlessMalformed } from "@destiny/core/wire/reader";
import type { ResultLog } from "../../store/log/result-log.ts";
import type { EntryResults } from "../../store/log/result-records.ts";
import type { StateChecksums } from "./state-checksums.ts";

export interface ReplayCheckOptions {
  readonly log: ResultLog;
  readonly checksums: StateChecksums;
  /** Set if the operator accepts differences, and called for each. Otherwise the first difference throws. */
  readonly accept?: ((difference: string) => void) | undefined;
}

/** Characters of an operation or of an error's text that a message shows. */
const SHOWN_CHARACTERS_MAX = 120;
/** Operations of a batch that a message names. */
const NAMED_OPERATIONS_MAX = 3;
const REMEDY =
  "The service or the runtime was changed, or the service is not deterministic. The stored data is unchanged. " +
  "To keep what clients were told, start the replica with the previous code; destiny up then saves a checkpoint " +
  "when it is stopped with Ctrl-C, after which the code can be edited. To replace what clients were told by the new results, " +
  "start every replica once with --accept-changed-results.";

/** Records checksums of each entry's results, and compares them when a restart executes the entry again. */
export class ReplayCheck {
  readonly #options: ReplayCheckOptions;
  /** The record of the entry executed last; null before the first entry and after a rejected difference. */
  #lastRecord: EntryResults | null = null;
  #stateLoadsAtLastRecord = 0;

  constructor(options: ReplayCheckOptions) {
    this.#options = options;
  }

  /**
   * To be called for each entry, before anything that follows from it leaves the replica. Returns the
   * checksums of the results.
   * @throws ConfigurationError when it differs from its record, unless differences are accepted
   */
  onResults(delivery: Delivery, executed: readonly ExecutedRequest[]): readonly number[] {
    const { log, checksums, accept } = this.#options;
    const { seq, entry, value } = delivery;
    const found = log.take(delivery);
    const batch = crc32(value.digest);
    const recorded = found?.batch === batch ? found : undefined;
    const state = recorded === undefined || recorded.state === null ? null : checksums.ofWholeState();
    const now = { seq, entry, batch, results: checksumsOf(executed), writes: checksums.takeWrites(), state };
    const difference = recorded === undefined ? null : describeDifference(recorded, now, executed);
    if (difference !== null) {
      this.#lastRecord = null;
      const text = `Replaying the log differs from what was recorded in slot ${seq}: ${difference}.`;
      if (accept === undefined) throw new ConfigurationError(`${text} ${REMEDY}`);
      accept(text);
    }
    if (recorded === undefined || difference !== null) this.#record(now);
    this.#lastRecord = now;
    this.#stateLoadsAtLastRecord = checksums.loads;
    return now.results;
  }

  /**
   * Adds the checksum of the whole state to the last entry's record, unless the state was replaced since, and
   * writes the records that wait. Must be called between entries.
   */
  recordState(): void {
    const { log, checksums } = this.#options;
    const last = this.#lastRecord;
    if (last?.state === null && this.#stateLoadsAtLastRecord === checksums.loads) {
      const state = checksums.ofWholeState();
      this.#lastRecord = { ...last, state };
      if (state !== null) log.append(this.#lastRecord);
    }
    log.write();
  }

  /**
   * A user's service can be edited between a kill and the next start, so its record is written before the
   * replies leave. The records of the built-in store wait for {@link recordState}.
   */
  #record(results: EntryResults): void {
    const { log, checksums } = this.#options;
    log.append(results);
    if (!checksums.isBuiltIn) log.write();
  }
}

/** The CRC-32 of each result, in the order of execution. */
export function checksumsOf(executed: readonly ExecutedRequest[]): number[] {
  const checksums: number[] = [];
  let previous: Uint8Array | undefined;
  let checksum = 0;
  for (const { results } of executed) {
    for (const result of results) {
      // Consecutive equal results share one object, so its checksum is reused.
      if (result !== previous) checksum = crc32(result);
      previous = result;
      checksums.push(checksum);
    }
  }
  return checksums;
}

function describeDifference(
  recorded: EntryResults,
  now: EntryResults,
  executed: readonly ExecutedRequest[],
): string | null {
  const operations = executed.flatMap(({ request }) => request.operations);
  const index = now.results.findIndex((checksum, at) => checksum !== recorded.results[at]);
  const operation = operations[index];
  const result = executed.flatMap(({ results }) => results)[index];
  if (operation !== undefined && result !== undefined)
    return `${describeOperation(operation)} ${describeResult(result)}`;
  if (now.results.length !== recorded.results.length)
    return `${now.results.length} operations are executed instead of ${recorded.results.length}`;
  if (differ(recorded.writes, now.writes))
    return `other data is written by ${describeOperations(operations)}`;
  if (!differ(recorded.state, now.state)) return null;
  return `the state after ${describeOperations(operations)} is not the recorded one; an earlier command may be the cause`;
}

function differ(recorded: number | null, now: number | null): boolean {
  return recorded !== null && now !== null && recorded !== now;
}

/** Names the first few operations. */
export function describeOperations(operations: readonly Uint8Array[]): string {
  if (operations.length === 0) return "this slot";
  const named = operations.slice(0, NAMED_OPERATIONS_MAX).map(describeOperation).join(", ");
  return operations.length > NAMED_OPERATIONS_MAX
    ? `${named} and ${operations.length - NAMED_OPERATIONS_MAX} more`
    : named;
}

/**
 * Describes an operation for a message. The calls of a service made by `defineService` are JSON, so the bytes
 * are shown as text.
 */
export function describeOperation(operation: Uint8Array): string {
  const onUsers =
    operation[0] === OperationKind.Users && unlessMalformed(() => decodeUserOperation(operation));
  if (onUsers) return describeUserOperation(onUsers);
  if (operation[0] === OperationKind.Failures) return "an administrator's request about failures";
  const kind = operation[0] === OperationKind.Query ? "query" : "command";
  return `the ${kind} ${shortenForMessage(Buffer.from(withoutVersion(operation).subarray(1, 4 * SHOWN_CHARACTERS_MAX)).toString("utf8"))}`;
}

function describeUserOperation(operation: UserOperation): string {
  if (operation.type === "signOut") return "a user's sign-out";
  if (operation.type === "identify") return "the question who holds a key";
  const named = operation.type === "register" ? operation.registration.certificate : operation;
  const whom =
    "user" in named && named.user !== undefined ? `user ${shortenForMessage(named.user)}` : "issuer";
  return `the operation "${operation.type}" for the ${whom} of "${shortenForMessage(named.organisation)}"`;
}

/** Says in a few words what has become of an operation whose result has changed. */
export function describeResult(result: Uint8Array): string {
  const outcome = decodeOutcome(result);
  if (outcome.ok) return "now has another result";
  return outcome.text === undefined ? "now fails" : `now fails with "${shortenForMessage(outcome.text)}"`;
}

/** Shortens a text for a message, and replaces its control characters, because clients choose the text. */
export function shortenForMessage(text: string): string {
  const printable = text.slice(0, SHOWN_CHARACTERS_MAX).replaceAll(/\p{C}/gu, "?");
  return text.length > SHOWN_CHARACTERS_MAX ? `${printable}…` : printable;
}
