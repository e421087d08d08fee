import { TokenBuckets } from "@destiny/core/kernel/token-bucket";
import type { Delivery } from "@destiny/core/ordering/orderer";
import type { ObservedCall } from "@destiny/core/replica/execution/operation-runner";
import type { ReplicaOptions } from "@destiny/core/replica/replica";
import { retryMillisOf } from "@destiny/core/service/collections/errors";
import { callIdOf } from "@destiny/core/service/interface/call-id";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { snapshotOf } from "@destiny/core/service/values/error-snapshots";
import { readFailure } from "@destiny/core/service/values/failure-details";
import { originalOf } from "@destiny/core/service/values/original-error";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import type { HostLog } from "@destiny/system/host-log";
import { currentScope } from "../../program/command-scope.ts";
import { captureOutput } from "./capture-output.ts";
import { describeError } from "./error-description.ts";
import { functionNameOf } from "./function-name.ts";
import { BACKGROUND_STEP, setFunctionObserver } from "./function-observer.ts";
import { FunctionStatistics, STATISTICS_LIMITS, WORK_ADVICE } from "./function-statistics.ts";
import { RecentCalls } from "./recent-calls.ts";
import { REPORT_LIMITS, reportText, type ServiceReport } from "./service-report.ts";
import { WorkPeaks } from "./work-peaks.ts";

type Entry = Pick<Delivery, "seq" | "entry">;
type Run = ServiceReport & { readonly callId?: string };
/**
 * A run has only printed, has thrown an error whose text its caller gets, or has thrown another error. Each
 * kind has its own limit, so that frequent output and expected errors do not displace the report of a bug.
 */
type Kind = "output" | "told" | "untold";

const OUTCOME_NAMES = new Map<number, string>(
  Object.entries(OutcomeCode).map(([name, code]) => [code, name]),
);

/** Logs what a user's service prints and throws, at a limited rate. Has no effect on any outcome. */
export class ServiceLog {
  readonly calls: RecentCalls = new RecentCalls();
  /** Of this epoch, without the calls that were replayed after a restart. */
  readonly functions: FunctionStatistics = new FunctionStatistics();
  /** Of this version, with the replayed calls. */
  readonly peaks: WorkPeaks;
  readonly #log: HostLog;
  readonly #onReport: ((report: ServiceReport) => void) | undefined;
  readonly #endCapture: () => void;
  readonly #timer: NodeJS.Timeout;
  readonly #periodTimer: NodeJS.Timeout;
  /** How much of the limit each kind has used. */
  readonly #room = new TokenBuckets<Kind | "refused">(REPORT_LIMITS.burst);
  #omitted = 0;
  /** What the running function has printed. */
  #output = "";
  #wasExecuted: (entry: Entry) => boolean = () => false;
  #entry: Entry = { seq: 0, entry: 0 };
  #runsInEntry = 0;
  #lastOutsideOrder = "";

  /** Captures the service's output until {@link close}. `onReport` gets what is logged, at any log level. */
  constructor(log: HostLog, onReport?: (report: ServiceReport) => void, directory?: string) {
    this.peaks = new WorkPeaks(directory);
    this.#log = log;
    this.#onReport = onReport;
    this.#endCapture = captureOutput((text) => {
      if (this.#output.length <= REPORT_LIMITS.textLengthMax)
        this.#output += text.slice(0, REPORT_LIMITS.textLengthMax + 2);
      if (currentScope() === "replica") this.#onFunction("a callback", undefined);
    });
    setFunctionObserver((subject, error) => this.#onFunction(subject, error));
    this.#timer = setInterval(() => this.#onSecond(), 1_000).unref();
    this.#periodTimer = setInterval(() => {
      this.functions.endPeriod();
      this.peaks.save();
    }, STATISTICS_LIMITS.periodMillis).unref();
  }

  /**
   * The options for one epoch's replica. Entries that an earlier process has executed are not logged again.
   * A failed scheduled command is logged as a call, and needs no line of its own.
   */
  follow(
    wasExecuted: (entry: Entry) => boolean,
    version?: string,
  ): Pick<ReplicaOptions, "onCall" | "onScheduledFailure"> {
    this.#wasExecuted = wasExecuted;
    this.functions.clear();
    this.peaks.follow(version);
    return { onCall: (call) => this.#onCall(call), onScheduledFailure: undefined };
  }

  /** To be called before the commands of an entry execute. */
  onExecuting(entry: Entry): void {
    this.#entry = entry;
    this.#runsInEntry = 0;
  }

  close(): void {
    clearInterval(this.#timer);
    clearInterval(this.#periodTimer);
    setFunctionObserver(undefined);
    this.#endCapture();
    this.peaks.save();
    this.#onSecond();
  }

  #onCall(call: ObservedCall): void {
    const { occasion, outcome, usage } = call;
    const output = this.#output;
    this.#output = "";
    const isOrdered = occasion.origin !== null;
    // Positions must be equal at all replicas, and only some of them may discard a run.
    if (isOrdered && outcome !== null) this.#runsInEntry += 1;
    const isReplayed = isOrdered && this.#wasExecuted(this.#entry);
    this.calls.add(call, output, isReplayed ? null : Date.now());
    if (usage !== undefined) this.peaks.add(usage);
    if (isReplayed) return;
    if (usage !== undefined && this.functions.add(usage, outcome)) this.#warnOfWork(call);
    if (outcome !== null && (!outcome.ok || output !== "")) this.#logCall(call, output);
  }

  #logCall(call: ObservedCall, output: string): void {
    const kind = kindOf(call);
    if (kind === "output") this.#logRefusal(call);
    if ((kind !== "output" || output !== "") && this.#admits(kind, call.occasion.origin !== null))
      this.#report(kind, output, reportedError(call), this.#runOf(call));
  }

  /** The line lets an operator find the call's id. It has only a code, because the message may quote the argument. */
  #logRefusal(call: ObservedCall): void {
    const { outcome } = call;
    if (outcome?.ok !== false || outcome.code === OutcomeCode.Malformed || !this.#takeRoom("refused")) return;
    const run = this.#runOf(call);
    const code = readFailure(outcome.text ?? "").refusal?.code ?? OUTCOME_NAMES.get(outcome.code) ?? "";
    this.#log("info", `${run.subject} refused`, { ...fieldsOf(run), code });
  }

  #warnOfWork(call: ObservedCall): void {
    const run = this.#runOf(call);
    const { workShare = 0, rowsRead = 0 } = call.usage ?? {};
    // A call that has failed at the limit is logged with its error.
    if (workShare === 1 && !call.outcome?.ok) return;
    const work = `A call has used ${Math.floor(100 * workShare)}%. ${WORK_ADVICE}`;
    this.#log("warn", `${run.subject} nears its limit of work`, { ...fieldsOf(run), rowsRead, work });
    this.#onReport?.({ subject: run.subject, name: run.name, work });
  }

  #runOf(call: ObservedCall): Run {
    const body = call.operation.subarray(1);
    const caller = toHex(call.occasion.caller);
    const name = functionNameOf(body);
    return {
      subject: subjectOf(call),
      name: name === null ? undefined : reportText(name).replaceAll("\n", " "),
      caller,
      callId: callIdOf(caller, body),
      position: call.occasion.origin === null ? undefined : this.#position,
    };
  }

  #onFunction(subject: string, error: unknown): void {
    const output = this.#output;
    this.#output = "";
    const isOrdered = subject === BACKGROUND_STEP;
    if (isOrdered) this.#runsInEntry += 1;
    if (error === undefined && output === "") return;
    if (!isOrdered) {
      // A replica tries a conversion again and again while an upgrade is pending.
      const summary = subject + output + describeError(error);
      if (summary === this.#lastOutsideOrder) return;
      this.#lastOutsideOrder = summary;
    }
    const kind = error === undefined ? "output" : "untold";
    if (this.#admits(kind, isOrdered))
      this.#report(kind, output, error, { subject, position: isOrdered ? this.#position : undefined });
  }

  get #position(): ServiceReport["position"] {
    return [this.#entry.seq, this.#entry.entry, this.#runsInEntry];
  }

  #admits(kind: Kind, isOrdered: boolean): boolean {
    if (isOrdered && this.#wasExecuted(this.#entry)) return false;
    const hasRoom = this.#takeRoom(kind);
    if (!hasRoom) this.#omitted += 1;
    return hasRoom;
  }

  #takeRoom(kind: Kind | "refused"): boolean {
    const hasRoom = this.#room.hasTokens(kind);
    if (hasRoom) this.#room.spend(kind, 1);
    return hasRoom;
  }

  #report(kind: Kind, output: string, error: unknown, run: Run): void {
    const texts = {
      ...(output !== "" && { output: reportText(output.replace(/\n$/, "")) }),
      ...(kind !== "output" && { error: reportText(describeError(error)) }),
    };
    this.#log(
      kind === "untold" ? "warn" : "info",
      `${run.subject} ${kind === "output" ? "printed" : "failed"}`,
      {
        ...fieldsOf(run),
        ...texts,
      },
    );
    this.#onReport?.({ ...run, ...texts, isTold: kind === "told" });
  }

  #onSecond(): void {
    this.#room.refill(REPORT_LIMITS.perSecond);
    if (this.#omitted === 0) return;
    const message = `output or errors of the service were omitted: the limit is ${REPORT_LIMITS.perSecond} calls a second`;
    this.#log("info", message, { count: this.#omitted });
    this.#onReport?.({ subject: "a replica", output: message });
    this.#omitted = 0;
  }
}

function fieldsOf({ name, caller, callId, position }: Run): Record<string, string | number> {
  return {
    ...(name !== undefined && { command: name }),
    ...(caller !== undefined && { caller }),
    ...(callId !== undefined && { callId }),
    ...(position !== undefined && { slot: position[0] }),
  };
}

/** Whether a call is a command, a query or a scheduled command. */
export function subjectOf({ operation, occasion }: ObservedCall): string {
  if (operation[0] === OperationKind.Query) return "query";
  return occasion.isScheduled ? "scheduled command" : "command";
}

/** What the run has thrown, or why a scheduled command is postponed and so misses its deadline. */
function reportedError({ outcome, occasion, error }: ObservedCall): unknown {
  if (!occasion.isScheduled || outcome?.ok !== false || originalOf(error) !== error) return error;
  if (outcome.code !== OutcomeCode.QuotaExceeded && retryMillisOf(outcome) === undefined) return error;
  return `it runs again later, and calls do not wait for it: ${readFailure(outcome.text ?? "").message}`;
}

/**
 * Declared refusals and clients' mistakes are no errors of the service, unless no client waits for the
 * outcome.
 */
function kindOf({ operation, outcome, occasion, error }: ObservedCall): Kind {
  if (outcome?.ok !== false) return "output";
  const { code, text = "" } = outcome;
  // A service without attachments does not know the replica's question about an upload.
  if (operation[0] === OperationKind.Query && occasion.isScheduled && code === OutcomeCode.Malformed)
    return "output";
  if (occasion.isScheduled && code !== OutcomeCode.ResultTooLarge) return "untold";
  if (code === OutcomeCode.QuotaExceeded || code === OutcomeCode.ResultTooLarge) return "output";
  if (originalOf(error) !== error) return "untold";
  if (code !== OutcomeCode.ServiceFailed || readFailure(text).message !== text) return "output";
  return hasMessage(snapshotOf(error), text) ? "told" : "untold";
}

function hasMessage(error: unknown, text: string): boolean {
  try {
    return text !== "" && String(error instanceof Error ? error.message : error).startsWith(text);
  } catch {
    return false;
  }
}
