import { present } from "@destiny/core/kernel/invariant";
import { ClockAsk } from "@destiny/core/wire/peers/batch-reading";
import { readingOf } from "@destiny/core/wire/peers/clock-reading";
import { Forward } from "@destiny/core/wire/peers/forward";
import { ExecProof } from "@destiny/core/wire/peers/messages";
import { ALL_PROTOCOLS, loadedProtocol } from "@destiny/protocols/catalogue";
import type { Parcel } from "@destiny/simulator/network/network";
import { describe, expect, test } from "vitest";
import type { Submission } from "../simulated-client.ts";
import { Simulation, type SimulationOptions } from "../simulation.ts";
import { Diary, diaryCommands, textsOf } from "./diary.ts";

const SECOND = 1_000_000;
const HOUR_MILLIS = 3_600_000;
const DAY_MILLIS = 24 * HOUR_MILLIS;
const TOLERANCE_MILLIS = 1_000;

type Cluster = Simulation<Diary>;

function start(name: string, options: Partial<SimulationOptions<Diary>> = {}): Cluster {
  const protocol = present(loadedProtocol(name), "a protocol");
  const n = protocol.faults(4).kind === "hybrid" ? 3 : 4;
  const cluster = new Simulation({ protocol, n, seed: 1, service: () => new Diary(), ...options });
  cluster.world.run(SECOND / 2);
  return cluster;
}

function statuses(cluster: Cluster): ReturnType<ReturnType<Cluster["replica"]>["status"]>[] {
  return cluster.world.hosts.map((_, self) => cluster.replica(self).status());
}

function views(cluster: Cluster): number[] {
  return statuses(cluster).flatMap(({ instances }) => instances.map(({ view }) => view));
}

/**
 * Submits a command that reads the time, runs until the reply, and checks the bound against a right clock.
 */
function readTime(cluster: Cluster, coordinator: number, limit = SECOND): Submission {
  const { world } = cluster;
  const before = world.wallTime;
  const submission = cluster.addClient(coordinator).submit(diaryCommands("now a"));
  world.engine.run(world.engine.now + limit, () => submission.results !== null);
  const time = Number(textsOf(submission.results)[0]);
  expect(time).toBeGreaterThanOrEqual(before - TOLERANCE_MILLIS);
  expect(time).toBeLessThanOrEqual(world.wallTime);
  return submission;
}

function isReading({ content }: Parcel): boolean {
  return content instanceof Forward && readingOf(content.request) !== null;
}

describe.each(ALL_PROTOCOLS.map(({ name }) => name))("%s", (name) => {
  test("answers a command that reads the time, runs a scheduled one, and then writes no slots", () => {
    const cluster = start(name, { parameters: { replies: "proven" } });
    const { world } = cluster;
    expect(readTime(cluster, 1).proven).toBe(true);
    const due = world.wallTime + 2_500;
    cluster.addClient(2).submit(diaryCommands(`at ${due} now later`));
    world.run(2 * SECOND);
    expect(cluster.service(0).names).toEqual(["a"]);
    world.run(2 * SECOND);
    expect(cluster.service(0).lines.at(-1)).toBe(`now later ${due}`);

    const executed = statuses(cluster).map((status) => status.executed);
    world.run(6 * SECOND);
    expect(statuses(cluster).map((status) => status.executed)).toEqual(executed);
    expect(world.reports).toEqual([]);
  });

  test("agrees on a time with a replica down, among listed clients, and in the protocol's own style of replies", () => {
    const clients = new Set<string>();
    const cluster = start(name, { clientPolicy: { type: "list", clients }, retryMicros: SECOND });
    for (let index = 0; index < 64; index += 1) clients.add(cluster.world.trust.clientKey(index));
    cluster.crash(0);
    readTime(cluster, 1, 30 * SECOND);
  });
});

describe("wrong clocks", () => {
  test.each([HOUR_MILLIS, 900, -900, -HOUR_MILLIS])(
    "f clocks that are %i ms ahead keep the time within its bound",
    (offset) => {
      for (const name of ["destiny", "dqpbft"]) {
        const cluster = start(name, { n: 7 });
        for (let self = 0; self < cluster.faults.f; self += 1) cluster.world.setClockOffset(self, offset);
        readTime(cluster, 0);
        cluster.world.run(5 * SECOND);
        readTime(cluster, 6);
      }
    },
  );

  test.each([
    ["round", true],
    ["batch", false],
  ])("the time of a %s does not go back when all clocks do", (_, needsRounds) => {
    const cluster = start("destiny");
    cluster.drop(({ message }) => needsRounds && message instanceof ClockAsk);
    const [first] = textsOf(readTime(cluster, 0).results);
    for (const self of [0, 1, 2]) cluster.world.setClockOffset(self, -HOUR_MILLIS);
    const second = cluster.addClient(0).submit(diaryCommands("now b"));
    cluster.world.run(SECOND);
    expect(textsOf(second.results)).toEqual([first]);
  });

  test.each(["destiny", "single-pbft"])(
    "%s: while clocks disagree only commands that read the time wait, and nobody is suspected",
    (name) => {
      const cluster = start(name, { retryMicros: 2 * SECOND });
      const { world } = cluster;
      for (const [self, offset] of [-1e15, 1e15, HOUR_MILLIS, Number.NaN].entries())
        world.setClockOffset(self, offset);
      world.setClockOffset(3, -HOUR_MILLIS);
      const waiting = cluster.addClient(1).submit(diaryCommands("before", "now a"));
      const other = cluster.addClient(1).submit(diaryCommands("plain"));
      world.run(SECOND);
      expect(other.results).not.toBeNull();
      world.run(40 * SECOND);
      expect(waiting.results).toBeNull();
      expect(statuses(cluster)[2]?.time).toEqual({
        agreed: 0,
        deferred: 1,
        scheduled: 0,
        clocksDisagree: true,
        aheadMillis: 0,
        jumpMillis: 0,
      });
      expect(statuses(cluster)[2]?.executed).toBeLessThan(45);

      for (const self of [0, 1]) world.setClockOffset(self, 0);
      world.run(17 * SECOND);
      expect(waiting.results).not.toBeNull();
      expect(cluster.service(2).names).toEqual(["before", "plain", "a"]);
      expect(statuses(cluster)[2]?.time).toMatchObject({ deferred: 0, clocksDisagree: false });
      expect(new Set(views(cluster))).toEqual(new Set([0]));
    },
  );

  test("a clock that is far ahead gives one reading for a scheduled command, which does not run early", () => {
    const cluster = start("destiny");
    cluster.world.setClockOffset(0, 2 * HOUR_MILLIS);
    cluster.addClient(1).submit(diaryCommands(`at ${cluster.world.wallTime + HOUR_MILLIS} late`));
    cluster.world.run(20 * SECOND);
    // Two of the entries belong to the round that follows the schedule's first command.
    expect(statuses(cluster)[1]).toMatchObject({ executed: 4, time: { scheduled: 1 } });
  });
});

describe("jumps of all clocks", () => {
  const setAll = ({ world }: Cluster, offset: number): void => {
    for (const self of [0, 1, 2]) world.setClockOffset(self, offset);
  };

  test("a short jump ahead is ignored, and the status names it", () => {
    const cluster = start("destiny");
    readTime(cluster, 0);
    setAll(cluster, DAY_MILLIS);
    cluster.world.run(30 * SECOND);
    readTime(cluster, 1);
    expect(statuses(cluster)[0]?.time).toMatchObject({ jumpMillis: DAY_MILLIS, aheadMillis: 0 });
    setAll(cluster, 0);
    readTime(cluster, 2);
    expect(statuses(cluster)[0]?.time).toMatchObject({ jumpMillis: 0, aheadMillis: 0 });
  });

  test("a jump that lasts is believed, and after its correction the status says that the agreed time is ahead", () => {
    const cluster = start("destiny");
    readTime(cluster, 0);
    setAll(cluster, DAY_MILLIS);
    cluster.world.run(62 * SECOND);
    cluster.addClient(0).submit(diaryCommands("now b"));
    cluster.world.run(SECOND);
    setAll(cluster, 0);
    cluster.world.run(SECOND);
    for (const { time } of statuses(cluster)) expect(time.aheadMillis).toBeGreaterThan(DAY_MILLIS - 3_000);
  });

  test.each([
    ["were down for a day reach the right time", DAY_MILLIS],
    ["start with clocks that are ahead for a moment keep the right time", 0],
  ])("replicas that %s", (_, lasting) => {
    const cluster = start("destiny", { retryMicros: SECOND });
    const { world } = cluster;
    readTime(cluster, 0);
    for (const self of [0, 1, 2]) cluster.crash(self);
    setAll(cluster, DAY_MILLIS);
    for (const self of [0, 1, 2]) cluster.restart(self);
    const waiting = cluster.addClient(0).submit(diaryCommands("now b"));
    world.run(3 * SECOND);
    setAll(cluster, lasting);
    world.run(5 * SECOND);
    expect(Math.abs(Number(textsOf(waiting.results)[0]) - world.wallTime - lasting)).toBeLessThan(7_000);
  });

  test("a jump between the first readings after a start and the end of their round is ignored", () => {
    const cluster = start("destiny", { retryMicros: SECOND });
    const { world } = cluster;
    readTime(cluster, 0);
    for (const self of [0, 1, 2]) cluster.crash(self);
    for (const self of [0, 1, 2]) cluster.restart(self);
    world.run(SECOND);
    cluster.drop(({ message }) => message instanceof ClockAsk);
    const waiting = cluster.addClient(0).submit(diaryCommands("now b"));
    // A replica reads its clock as soon as it has deferred the request.
    world.engine.run(world.engine.now + SECOND, () =>
      statuses(cluster).every(({ time }) => time.deferred > 0),
    );
    expect(waiting.results).toBeNull();
    setAll(cluster, DAY_MILLIS);
    world.run(2 * SECOND);
    readTime(cluster, 1);
    for (const { time } of statuses(cluster)) expect(time.jumpMillis).toBe(DAY_MILLIS);
  });
});

describe("readings", () => {
  test("a reading has a higher timestamp than the readings of earlier epochs, which a primary could order in its place", () => {
    const epoch = () => ({ number: 2, slotsBefore: 0, administrators: { keys: [], threshold: 1 } });
    const cluster = start("single-pbft", { epoch });
    const timestamps: number[] = [];
    cluster.world.network.watch((parcel) => {
      if (isReading(parcel)) timestamps.push((parcel.content as Forward).request.timestamp);
    });
    readTime(cluster, 0);
    expect(new Set(timestamps)).toEqual(new Set([2 * 2 ** 32 + 1]));
  });

  test("a primary that leaves out the reading of one correct replica loses its view", () => {
    const cluster = start("single-linear-hybster");
    const { world } = cluster;
    world.setClockOffset(0, -HOUR_MILLIS);
    const censored = world.trust.identities?.(2, world.host(2).subsystem).genesis[2]?.hostKey;
    world.network.drop(
      (parcel) =>
        parcel.to === 0 && isReading(parcel) && (parcel.content as Forward).request.client === censored,
    );
    readTime(cluster, 0, 30 * SECOND);
    expect(views(cluster)).toEqual([1, 1, 1]);
  });

  test("a replica that cannot propose has its reading proposed by a peer", () => {
    const cluster = start("destiny");
    cluster.world.setClockOffset(0, -HOUR_MILLIS);
    cluster.world.network.drop(({ from, instance }) => from === 2 && instance === 2);
    readTime(cluster, 0, 4 * SECOND);
  });

  test("a client's own coordinator sends the reply, and gets the proof without the broadcast", () => {
    const cluster = start("destiny");
    const { world } = cluster;
    // The coordinator's clock is wrong, so the reading that ends the round is another replica's.
    world.setClockOffset(0, -HOUR_MILLIS);
    world.network.drop(({ from, to }) => to >= 3 && from !== 0);
    let proofs = 0;
    world.network.watch(({ to, content }) => {
      if (to === 0 && content instanceof ExecProof) proofs += 1;
    });
    expect(readTime(cluster, 0, SECOND / 5).proven).toBe(true);
    expect(proofs).toBe(2);
  });
});

describe("scheduled commands", () => {
  test("run once across a restart of all replicas and a state transfer, as does a deferred request", () => {
    const parameters = { checkpointPeriod: 4, orderWindow: 8, disseminationWindow: 16 };
    const cluster = start("dqpbft", { parameters, retryMicros: SECOND });
    const { world } = cluster;
    const all = [0, 1, 2, 3];
    cluster.crash(3);
    for (const self of all) world.setClockOffset(self, -self * HOUR_MILLIS - HOUR_MILLIS);
    const client = cluster.addClient(0);
    const waiting = cluster.addClient(1).submit(diaryCommands("before", "now a"));
    world.run(SECOND / 2);
    client.submit(diaryCommands(`at ${world.wallTime + 20_000} due`));
    // Calls would now wait for the clocks. Malformed operations do not, and lead to a checkpoint.
    for (let index = 0; index < 40; index += 1) client.submit([Uint8Array.of(99)]);
    world.run(6 * SECOND);
    for (const self of [0, 1, 2]) cluster.crash(self);
    for (const self of all) cluster.restart(self);
    world.run(6 * SECOND);
    expect(statuses(cluster)[3]).toMatchObject({ transfers: 1, time: { deferred: 1, scheduled: 1 } });

    for (const self of all) world.setClockOffset(self, 0);
    world.run(75 * SECOND);
    for (let index = 0; index < 8; index += 1) client.submit(diaryCommands("filler"));
    world.run(2 * SECOND);
    expect(waiting.results).toHaveLength(2);
    for (const self of all)
      expect(
        cluster
          .service(self)
          .names.filter((name) => name !== "filler")
          .sort(),
      ).toEqual(["a", "before", "due"]);
    expect(new Set(statuses(cluster).map(({ checkpoint }) => checkpoint.root)).size).toBe(1);
  });

  test("a command that keeps scheduling itself in the past does not hold up other commands", () => {
    const cluster = start("destiny");
    cluster.addClient(0).submit(diaryCommands("again"));
    cluster.world.run(SECOND / 2);
    readTime(cluster, 1);
    expect(statuses(cluster)[0]?.time.scheduled).toBe(1);
  });
});
