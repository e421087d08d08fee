import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { OperationRunner } from "@destiny/core/replica/execution/operation-runner";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { InvalidArguments } from "@destiny/core/service/interface/service";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { refusal } from "@destiny/core/service/values/refusal";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, onTestFinished, test, vi } from "vitest";
import { inScope } from "../../program/command-scope.ts";
import { BACKGROUND_STEP, observed } from "./function-observer.ts";
import { ServiceLog } from "./service-log.ts";
import { REPORT_LIMITS } from "./service-report.ts";

function open(wasExecuted = false) {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  const lines: Record<string, unknown>[] = [];
  const log = new ServiceLog((level, msg, fields) => void lines.push({ level, msg, ...fields }));
  onTestFinished(() => {
    log.close();
    vi.useRealTimers();
  });
  const options = { ...log.follow(() => wasExecuted), hash: digestOf, explainsFailures: true };
  const call = (run: () => void, isScheduled = false): void => {
    const apply = (): Uint8Array => {
      inScope("guarded service", run);
      return new Uint8Array(0);
    };
    const service = { state: new KeyValue().state, apply, query: apply };
    new OperationRunner({ ...options, service, parameters: { featureLevel: NEWEST_FEATURE_LEVEL } }).runOne(
      encodeOperation(OperationKind.Command, encodeJson(["pay"])),
      { caller: "a", origin: "b", isScheduled, seq: 1, entry: 0, time: 0 },
      0,
    );
  };
  return { lines, call };
}

const throwing = (error: unknown) => (): never => {
  throw error;
};
const printing = (text: string) => () => void process.stdout.write(text);

test("floods of output and of expected errors are limited and counted, and a TypeError is still logged", () => {
  const { lines, call } = open();
  for (let count = 0; count < REPORT_LIMITS.burst + 3; count += 1) {
    call(printing("a"));
    call(throwing(new Error("no funds")));
  }
  call(throwing(new TypeError("a bug")));
  vi.advanceTimersByTime(1_000);
  expect(lines.splice(0).slice(2 * REPORT_LIMITS.burst)).toMatchObject([
    {
      level: "warn",
      msg: "command failed",
      command: "pay",
      caller: "61",
      error: expect.stringContaining("a bug"),
    },
    { count: 6 },
  ]);
  for (let count = 0; count < REPORT_LIMITS.burst; count += 1) call(printing("a"));
  expect(lines).toHaveLength(REPORT_LIMITS.perSecond);
});

test.each([refusal("SOLD_OUT")(), new InvalidArguments("no number")])(
  "%s is logged as a failure of a scheduled command, and as a refusal of a client's command",
  (error) => {
    const { lines, call } = open();
    call(throwing(error));
    call(throwing(error), true);
    expect(lines).toMatchObject([
      { msg: "command refused", callId: expect.any(String) },
      { msg: "scheduled command failed" },
    ]);
  },
);

test("a postponed scheduled command is logged", () => {
  const { lines, call } = open();
  call(throwing(refusal("INDEX_BUILDING")()), true);
  expect(lines).toMatchObject([{ level: "warn", error: expect.stringContaining("it runs again later") }]);
});

test("long output is shortened, and its control characters are escaped", () => {
  const { lines, call } = open();
  call(printing(`\u001b[31m\u001b[2J\r\u009b\u202e${"x".repeat(100_000)}`));
  expect(lines[0]?.["output"]).toMatch(/^\\u001b\[2J\\u000d\\u009b\\u202ex{8000,8192}… \(shortened\)$/);
});

test("a thrown null, an error that is its own cause and an unreadable error are each logged", () => {
  const { lines, call } = open();
  const circular = new Error("a");
  circular.cause = circular;
  const unreadable = Object.defineProperty(new Error(), "message", { get: throwing(1) });
  for (const error of [null, circular, unreadable]) call(throwing(error));
  expect(lines).toHaveLength(3);
});

test.each([
  [false, ["a background step failed", "a conversion failed"]],
  [true, ["a conversion failed"]],
])("a failed step and two equal trials, in a replay %s, are logged as %j", (wasExecuted, expected) => {
  const { lines } = open(wasExecuted);
  for (const subject of [BACKGROUND_STEP, "a conversion", "a conversion"])
    observed(subject, (onError) => onError("a bug"));
  expect(lines.map(({ msg }) => msg)).toEqual(expected);
});

test("a call has the same position in the reports whether or not a run of it was discarded", () => {
  const positions: unknown[] = [];
  const log = new ServiceLog(
    () => undefined,
    ({ position }) => positions.push(position),
  );
  onTestFinished(() => log.close());
  const { onCall } = log.follow(() => false);
  const occasion = { caller: "a", origin: "b", isScheduled: false, seq: 1, entry: 0, time: 0 };
  const operation = encodeOperation(OperationKind.Command, encodeJson(["pay"]));
  const failed = { ok: false, code: OutcomeCode.ServiceFailed } as const;
  for (const outcomes of [[failed], [null, failed]]) {
    log.onExecuting(occasion);
    for (const outcome of outcomes) onCall?.({ operation, occasion, outcome, error: new Error("a bug") });
  }
  expect(positions.map(String)).toEqual(["1,0,1", "1,0,1"]);
});

test("a flood of refusals is limited, and the lines lack their message and data", () => {
  const { lines, call } = open();
  const error = refusal<string>("SOLD_OUT")("secret", "secret");
  for (let count = 0; count < 2 * REPORT_LIMITS.burst; count += 1) call(throwing(error));
  expect(lines).toHaveLength(REPORT_LIMITS.burst);
  expect(JSON.stringify(lines)).not.toContain("secret");
});
