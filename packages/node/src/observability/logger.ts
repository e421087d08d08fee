import { Utf8Stream } from "node:fs";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { HostLog } from "@destiny/system/host-log";
import { type Logger, pino, stdTimeFunctions } from "pino";
import type { LogLevel } from "../configuration/replica-settings.ts";

/** Bytes of log lines that may wait for a slow reader; further lines are dropped. */
const WAITING_BYTES_MAX = 1_048_576;
const STANDARD_ERROR = 2;
/** The pause after an error of writing. */
const RETRY_MILLIS = 250;

/** Where log lines go. */
export interface LogOptions {
  readonly level: LogLevel;
  /** The replica id that is added to every line; absent if the id is not known yet. */
  readonly replica?: ReplicaId;
  /** A file or file descriptor; standard error if absent. */
  readonly output?: string | number;
}

/** Maximum wait for a flush. With a full disk or a stalled reader, the last lines are lost. */
const FLUSH_MILLIS = 1_000;

/** A logger, and a function that flushes it before the process exits. */
export interface Log {
  readonly logger: Logger;
  /** Resolves when all buffered lines are written or writing fails, and after one second at the latest. */
  flush(): Promise<void>;
}

/**
 * Structured logs: one JSON object a line, with `level`, `time`, `replica`, `msg`, and `part` for what a
 * child logger is about. Writing never blocks the caller, and a reader that is too slow loses lines instead
 * of costing memory.
 */
export function openLog(options: LogOptions): Log {
  // Node makes a pipe non-blocking when its stream is first accessed. A write to a blocking pipe would occupy
  // a thread until the reader reads.
  if (options.output === undefined) void process.stderr;
  const { output: to = STANDARD_ERROR } = options;
  const output = new Utf8Stream({
    ...(typeof to === "string" ? { dest: to } : { fd: to }),
    maxLength: WAITING_BYTES_MAX,
  });
  // Hide the stream's `flushSync` from pino, which calls it for a fatal line, because `flushSync` retries
  // forever.
  const stream = { write: (line: string) => void output.write(line) };
  const logger = pino(
    {
      level: options.level,
      base: options.replica === undefined ? {} : { replica: options.replica },
      timestamp: stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    stream,
  );
  resumeAfterErrors(output);
  reportLostLines(output, logger);
  return { logger, flush: () => flush(output) };
}

/**
 * The process must keep running while its log cannot be written. The stream keeps the lines, but tries again only
 * when it accepts a write, and a full stream accepts only an empty one.
 */
function resumeAfterErrors(output: Utf8Stream): void {
  let isWaiting = false;
  const retry = (): void => {
    isWaiting = false;
    output.write("");
  };
  output.on("error", () => {
    if (!isWaiting) setTimeout(retry, RETRY_MILLIS).unref();
    isWaiting = true;
  });
}

/** Logs the number of dropped lines in their place, at every level, as soon as there is room. */
function reportLostLines(output: Utf8Stream, logger: Logger): void {
  const reporter = logger.child({ part: "log" }, { level: "warn" });
  let lost = 0;
  output.on("drop", () => {
    lost += 1;
  });
  output.on("write", () => {
    const lines = lost;
    if (lines === 0) return;
    reporter.warn({ lines }, "lines of the log were lost, because it could not be written");
    // If the report itself was dropped, the next write repeats it.
    lost = lost === lines ? 0 : lines;
  });
}

/** The log of one part of the replica. */
export function partLog(logger: Logger, part: string): Logger {
  return logger.child({ part });
}

/** Returns the logger for the host or for the service as a `HostLog` function. */
export function hostLog(log: Log, part: "host" | "service" = "host"): HostLog {
  const logger = partLog(log.logger, part);
  return (level, event, fields) => logger[level](fields, event);
}

function flush(output: Utf8Stream): Promise<void> {
  return new Promise((resolve) => {
    const late = setTimeout(resolve, FLUSH_MILLIS);
    const done = (): void => {
      clearTimeout(late);
      resolve();
    };
    output.once("drain", done).once("error", done);
    // Every write ends with "drain" or "error", so an empty write triggers one of them after the buffered
    // lines.
    output.write("");
  });
}
