import type { TimeStatus } from "@destiny/core/replica/clock/clock-reader";
import { CLOCK_LIMITS } from "@destiny/core/replica/execution/time/local-clock";
import type { ReplicaOptions } from "@destiny/core/replica/replica";
import { withoutVersion } from "@destiny/core/service/interface/version-tag";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import type { HostLog } from "@destiny/system/host-log";
import { shortenForMessage } from "../replay/replay-check.ts";

/**
 * The most failures of scheduled commands that are logged in one second. The next line that is logged says
 * how many were omitted.
 */
const LOGGED_FAILURES_PER_SECOND = 10;
/** The bytes of a command that are decoded for a log line. This is more than the line shows. */
const COMMAND_BYTES = 512;
/** The least time between two lines about queues that are behind. */
const BEHIND_PAUSE_MILLIS = 10_000;

type TimeOptions = Pick<
  ReplicaOptions,
  | "clock"
  | "monotonicClock"
  | "onTimeStatus"
  | "onLeasesExtended"
  | "onClocksDisagree"
  | "onScheduledFailure"
  | "onQueueBehind"
>;

/**
 * The replica's options for the agreed time: this machine's clocks, and callbacks that log what no client is
 * told, namely wrong clocks and scheduled commands that fail or are behind.
 */
export function timeOptionsOf(log: HostLog, clock: () => number = Date.now): TimeOptions {
  let second = 0;
  let logged = 0;
  let omitted = 0;
  return {
    clock,
    monotonicClock: () => performance.now(),
    onTimeStatus: (status) => logTimeStatus(log, status),
    onLeasesExtended: (millis) => {
      const advice =
        "if no quorum was lost, look for overload, wrong clocks or a primary that delays requests";
      log("warn", "leases were extended after an outage", { seconds: Math.round(millis / 1_000), advice });
    },
    onClocksDisagree: (readings) => {
      const shownReadings = [...readings].map(
        ([replica, millis]) => `replica ${replica}: ${formatDate(millis)}`,
      );
      // An overloaded replica reads its clock late, and its reading then looks like that of a wrong clock.
      const advice =
        "commands that need the time wait; either replicas are overloaded and read their clocks late, or the clocks need NTP";
      log("warn", "clocks disagree", { readings: shownReadings.sort().join(", "), advice });
    },
    onQueueBehind: behindLoggerOf(log, clock),
    onScheduledFailure: ({ at, command }, outcome) => {
      // A result that is too large is no failure here: the command has run, and nobody reads a scheduled
      // command's result.
      if (outcome.ok || outcome.code === OutcomeCode.ResultTooLarge) return;
      const now = Math.floor(clock() / 1_000);
      if (now !== second) {
        second = now;
        logged = 0;
      }
      logged += 1;
      omitted += Number(logged > LOGGED_FAILURES_PER_SECOND);
      if (logged > LOGGED_FAILURES_PER_SECOND) return;
      log("warn", "scheduled command failed", {
        command: formatCommand(command),
        due: formatDate(at),
        error: shortenForMessage(
          outcome.text ||
            (outcome.code === OutcomeCode.Malformed ? "the service has no such command" : "unknown"),
        ),
        ...(omitted > 0 && { omittedBefore: omitted }),
      });
      omitted = 0;
    },
  };
}

function behindLoggerOf(log: HostLog, clock: () => number): TimeOptions["onQueueBehind"] {
  let loggedAt = Number.NEGATIVE_INFINITY;
  return ({ at, caller, user, command }) => {
    if (Math.abs(clock() - loggedAt) < BEHIND_PAUSE_MILLIS) return;
    loggedAt = clock();
    log("warn", "scheduled commands are behind", {
      account: user?.organisation ?? toHex(caller),
      command: formatCommand(command),
      due: formatDate(at),
      advice: "other accounts' calls now run before them; make them cheaper, or spread their times",
    });
  };
}

function formatCommand(command: Uint8Array): string {
  return shortenForMessage(Buffer.from(withoutVersion(command).subarray(0, COMMAND_BYTES)).toString("utf8"));
}

function logTimeStatus(log: HostLog, { agreed, aheadMillis = 0, jumpMillis = 0 }: TimeStatus): void {
  if (jumpMillis > 0) {
    const advice = `check NTP: the replica follows the jump once it has lasted for ${CLOCK_LIMITS.jumpWaitMillis / 1_000} s`;
    log("warn", "the clock has jumped ahead", { seconds: Math.round(jumpMillis / 1_000), advice });
  }
  if (aheadMillis > 0) {
    const advice = "check this clock; if it is right, see docs/monitoring.md";
    log("warn", "the agreed time is ahead of the clock", { agreed: formatDate(agreed), advice });
  }
  if (jumpMillis === 0 && aheadMillis === 0)
    log("info", "the clock is in use and not behind the agreed time", {});
}

function formatDate(millis: number): string {
  return new Date(millis).toISOString();
}
