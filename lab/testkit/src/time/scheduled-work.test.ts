import { QUEUE_LIMITS } from "@destiny/core/replica/execution/time/work-limits";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { PagedMap } from "@destiny/core/service/storage/paged-map";
import { userIdOf } from "@destiny/core/wire/clients/user-id";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { keyOf, request, Stage, timed } from "./stage.ts";

const START = 1_800_000_000_000;
const DUE = START + 60_000;
const LATE = DUE + 5_000;
const WORST = 600_000;

/** A name, units of work, and the number of copies that the call schedules for the past. */
type Call = readonly [name: string, units?: number, copies?: number];
const REPORT: Call = ["report", 10_000];
const CLOSE: Call = ["close", 60];
/** The reports that fit into a budget, and those of a few turns. */
const REPORTS_MAX = QUEUE_LIMITS.budget / 10_000 + 10;
const encode = (call: Call) => Buffer.from(JSON.stringify(call));

class Recorder implements Service {
  readonly state = new PagedMap();
  readonly ran: string[] = [];
  readonly query = this.apply;

  apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    const [name, units = 0, copies = 0] = JSON.parse(Buffer.from(operation).toString()) as Call;
    for (let made = 0; made < copies; made += 1) invocation?.schedule(0, operation);
    for (let index = 0; name === "plan" && index < 200; index += 1)
      invocation?.schedule(DUE + 1_000 * index, encode(REPORT));
    if (name === "step") invocation?.schedule(invocation.now() + 1, operation);
    if (invocation?.work) invocation.work.units += units;
    this.ran.push(name);
    return new Uint8Array(0);
  }
}

type Options = ConstructorParameters<typeof Stage>[1];

function open(options: Options = {}, parameters = {}) {
  const service = new Recorder();
  const { ran } = service;
  const stage = new Stage(parameters, { service, ...options });
  let clock = LATE;
  const schedule = (name: string, call: Call, count = 1, timeOf = (_index: number) => DUE): void => {
    for (let index = 0; index < count; index += 1)
      stage.state.time.commands.add({ at: timeOf(index), caller: keyOf(name), command: encode(call) });
  };
  const send = (name: string, call: Call, time = clock): void => {
    clock = Math.max(clock, time);
    stage.execute(
      ...timed(time, request(name, time, [encodeOperation(OperationKind.Command, encode(call))])),
    );
  };
  const runUntil = (isDone: () => boolean): void => {
    for (let rounds = 0; rounds < 2_000 && !isDone(); rounds += 1) stage.agree(++clock);
    expect(isDone()).toBe(true);
  };
  /** The commands that run between a call of this client and its reply. */
  const waitOf = (name: string, time = clock + 1): string[] => {
    ran.length = 0;
    send(name, ["call"], time);
    runUntil(() => ran.includes("call"));
    return ran.slice(0, ran.indexOf("call"));
  };
  return { stage, ran, schedule, send, runUntil, waitOf };
}

const countOf = (names: readonly string[], name: string) => names.filter((each) => each === name).length;

test.each([0, 1])("another account waits for one budget of reports that are %i ms apart", (gap) => {
  const { stage, ran, schedule, send, waitOf, runUntil } = open();
  schedule("flood", REPORT, 500, (index) => DUE + gap * index);
  send("flood", ["early"], START);
  expect(waitOf("other").length).toBeLessThan(REPORTS_MAX);
  runUntil(() => stage.state.time.scheduled === 0);
  expect(countOf(ran, "report")).toBe(500);
  expect(stage.state.time.commands.isAnyBehind).toBe(false);
});

test("a flood postpones neither another account's command nor its own of another function", () => {
  const { schedule, waitOf } = open();
  schedule("flood", REPORT, 500);
  schedule("flood", CLOSE, 1, () => DUE + 1);
  schedule("seller", REPORT, 1, () => DUE + 2);
  const before = waitOf("other");
  expect(before.slice(-2)).toEqual(["close", "report"]);
  expect(before.length).toBeLessThan(REPORTS_MAX);
});

test("another account's command does not wait for a flood while nobody calls", () => {
  const { schedule, ran, runUntil } = open();
  schedule("flood", REPORT, 500);
  schedule("seller", CLOSE, 1, () => LATE + 5);
  runUntil(() => ran.includes("close"));
  expect(ran.length).toBeLessThan(REPORTS_MAX);
});

test("an account's own call follows all of its due commands", () => {
  const { stage, schedule, waitOf } = open();
  schedule("flood", REPORT, 500);
  waitOf("other");
  const left = stage.state.time.scheduled;
  expect(left).toBeGreaterThan(400);
  expect(waitOf("flood")).toHaveLength(left);
});

test("the commands of an account that delays nobody keep their order", () => {
  const { schedule, waitOf } = open();
  schedule("owner", REPORT, 100);
  schedule("owner", CLOSE);
  expect(waitOf("owner").indexOf("close")).toBe(100);
});

test("25,000 cheap deadlines of one moment hold, and a flood of them is bounded", () => {
  const { schedule, waitOf } = open();
  schedule("seller", ["close"], 27_000);
  const { length } = waitOf("bidder");
  expect(length).toBeGreaterThanOrEqual(25_000);
  expect(length).toBeLessThan(27_000);
});

test("costly deadlines that an outage has gathered hold", () => {
  const { schedule, send, waitOf } = open();
  schedule("seller", REPORT, 500, (index) => DUE + 1_000 * index);
  send("seller", ["early"], START);
  expect(waitOf("bidder", DUE + 3_600_000)).toHaveLength(500);
});

test("deadlines hold if an outage directly follows the call that has filled the schedule", () => {
  const { send, waitOf } = open();
  send("seller", ["plan"], START);
  expect(waitOf("bidder", DUE + 3_600_000)).toHaveLength(200);
});

test("a call without a time that fills the schedule causes one round, after which an outage is free", () => {
  const { stage, waitOf } = open();
  stage.execute(request("seller", 1, [encodeOperation(OperationKind.Command, encode(["plan"]))]));
  for (const clock of [START, START + 1]) stage.agree(clock);
  expect(stage.state.time.now).toBe(START);
  expect(waitOf("bidder", DUE + 3_600_000)).toHaveLength(200);
});

test("commands that a call spreads over an idle past get one budget", () => {
  const { schedule, send, waitOf } = open();
  send("flood", ["early"], START);
  schedule("flood", REPORT, 256, (index) => DUE + 1_000 * index);
  expect(waitOf("other", DUE + 3_600_000).length).toBeLessThan(REPORTS_MAX);
});

test("the users of an organisation have one budget", () => {
  const { stage, waitOf } = open();
  for (let index = 0; index < 500; index += 1) {
    const user = { organisation: "acme", user: `${index}`, roles: [] };
    stage.state.time.commands.add({
      at: DUE,
      caller: userIdOf("acme", user.user, digestOf),
      user,
      command: encode(REPORT),
    });
  }
  expect(waitOf("other").length).toBeLessThan(REPORTS_MAX);
});

test.each([1, 2])(
  "beside a worst command that schedules %i copies, a call waits for no second one",
  (copies) => {
    const { schedule, waitOf, ran, runUntil } = open();
    schedule("flood", ["worst", WORST, copies]);
    for (let call = 0; call < 10; call += 1) {
      ran.length = 0;
      runUntil(() => ran.length > 0);
      expect(waitOf("other")).toEqual([]);
    }
  },
);

test("an account whose commands multiply is still served itself", () => {
  const { stage, schedule, waitOf } = open();
  schedule("flood", ["report", 10_000, 2], 100);
  waitOf("other");
  const { scheduled } = stage.state.time;
  expect(waitOf("flood").length).toBeLessThan(scheduled + 10);
});

// Each round refills the bucket, and the chain's next step is due before the calls of that round.
test.each([
  ["within its budget", 2_000, false],
  ["beyond its budget", 1, false],
  ["beside another account's deadline", 1_500, true],
])("a chain of costly steps %s leaves its own account's calls their turn", (_, millis, hasOther) => {
  const waitAt = (featureLevel: number): number => {
    const { stage, ran, schedule, send } = open({}, { featureLevel });
    let clock = LATE;
    const runRounds = (count: number): void => {
      for (let left = count; left > 0 && !ran.includes("call"); left -= 1) {
        clock += millis;
        stage.agree(clock);
      }
    };
    schedule("starter", ["step", 45_000]);
    if (hasOther) schedule("other", CLOSE, 1, () => 2 * START);
    runRounds(20);
    ran.length = 0;
    send("starter", ["call"], clock);
    runRounds(100);
    return countOf(ran, "step");
  };
  expect(waitAt(9)).toBeGreaterThan(20);
  expect(waitAt(10)).toBeLessThan(3);
});

test("a replica that restarts in every round has the state of one that does not", () => {
  const steady = open();
  const first = open();
  for (const { schedule, send } of [steady, first]) {
    for (const name of ["b", "a"]) schedule(name, ["report", 30_000, 1], 20);
    for (const name of ["other", "a"]) send(name, [name]);
  }
  let { stage } = first;
  for (let round = 0; round < 60; round += 1) {
    ({ stage } = open({ after: stage }));
    for (const each of [stage, steady.stage]) each.agree(LATE + round);
    expect(stage.checkpoint().root).toBe(steady.stage.checkpoint().root);
  }
  expect(steady.ran.filter((name) => name !== "report")).toEqual(["other", "a"]);
});

test("a queue stays behind through a restore", () => {
  const before = open();
  before.schedule("flood", REPORT, 200);
  before.waitOf("other");
  const epoch = { number: 1, slotsBefore: 1, restoredAt: LATE };
  const { stage, waitOf } = open({ after: before.stage, epoch });
  expect(waitOf("third")).toEqual([]);
  const left = stage.state.time.scheduled;
  expect(waitOf("flood")).toHaveLength(left);
});
