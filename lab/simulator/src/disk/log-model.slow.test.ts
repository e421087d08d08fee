// The core's log on the simulator's device, against a model that is a list of everything written.

import { Random } from "@destiny/core/kernel/random";
import { DamagedRecordError, type LogKey } from "@destiny/core/log/log-format";
import { compareKeys } from "@destiny/core/log/log-reader";
import { WriteAheadLog } from "@destiny/core/log/write-ahead-log";
import { seedsFrom } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { MemoryDevice } from "./memory-device.ts";

const KEPT = 2;
const LANES = [0, 1].flatMap((instance) => [0, 1, KEPT].map((kind) => ({ instance, kind })));

type Write =
  | { readonly type: "record"; readonly key: LogKey; readonly text: string }
  | { readonly type: "retire"; readonly instance: number; readonly seq: number }
  | { readonly type: "epoch"; readonly epoch: number };

function nameOf({ instance, kind, seq }: LogKey): string {
  return `${instance}/${kind}/${seq}`;
}

/** What a log must contain after these writes. */
class Model {
  epoch = 0;
  readonly #watermarks = new Map<number, number>();
  /** By key: the last record that was not dropped, and the dropped ones after it, which the retained log may have. */
  readonly versions = new Map<
    string,
    { readonly key: LogKey; readonly texts: string[]; isDropped: boolean }
  >();

  constructor(writes: readonly Write[]) {
    for (const write of writes) {
      if (write.type === "record") this.#add(write.key, write.text);
      else if (write.type === "retire")
        this.#watermarks.set(write.instance, Math.max(write.seq, this.low(write.instance)));
      else {
        this.epoch = write.epoch;
        this.#watermarks.clear();
        this.versions.clear();
      }
    }
  }

  get live(): string[] {
    const live = [...this.versions.values()].filter(({ key }) => !this.#isRetired(key));
    return live
      .sort((a, b) => compareKeys(a.key, b.key))
      .map(({ key, texts }) => `${nameOf(key)} ${texts[0]}`);
  }

  low(instance: number): number {
    return this.#watermarks.get(instance) ?? -1;
  }

  #isRetired({ instance, kind, seq }: LogKey): boolean {
    return kind !== KEPT && seq <= this.low(instance);
  }

  #add(key: LogKey, text: string): void {
    const isDropped = this.#isRetired(key);
    const known = this.versions.get(nameOf(key));
    if (isDropped && known !== undefined) known.texts.push(text);
    else this.versions.set(nameOf(key), { key, texts: [text], isDropped });
  }
}

/** A log that gets random writes and crashes. */
class Stage {
  readonly device: MemoryDevice;
  log: WriteAheadLog;
  /** The write at index i has the position i + 1. */
  readonly writes: Write[] = [];
  readonly #random: Random;
  readonly #sizes: { readonly segmentBytes: number; readonly historyBytesMax: number };
  #holds: number[] = [];
  #slot = 0;
  #count = 0;

  constructor(seed: number, historyBytesMax: number) {
    this.#random = new Random(seed);
    this.#sizes = { segmentBytes: 1 + this.#random.below(1_000), historyBytesMax };
    this.device = new MemoryDevice(8 << this.#random.below(5));
    this.log = this.open();
  }

  open(): WriteAheadLog {
    const { device } = this;
    return new WriteAheadLog({
      ...this.#sizes,
      device,
      salt: 0xc0ff_ee15_600d,
      keptKinds: [KEPT],
      durable() {},
    });
  }

  step(): void {
    const choice = this.#random.below(100);
    if (choice < 45) this.append();
    else if (choice < 52) this.retire();
    else if (choice < 53) this.#beginEpoch();
    else if (choice < 55) this.#hold();
    else if (choice < 60) this.#release();
    else if (choice < 61 && !this.device.isWriting) this.log.rewrite();
    else if (choice < 92) this.proceed();
    else this.#crash();
  }

  append(): void {
    const random = this.#random;
    const lane = LANES[random.below(LANES.length)] as Omit<LogKey, "seq">;
    this.#slot += Number(random.chance(0.4));
    const key = { ...lane, seq: lane.kind === KEPT ? 0 : Math.max(0, this.#slot - random.below(4)) };
    this.#count += 1;
    const text = `value ${this.#count}`.padEnd(random.below(80), ".");
    this.writes.push({ type: "record", key, text });
    this.log.append(key, Buffer.from(text), random.chance(0.5));
  }

  retire(): void {
    const watermark = {
      instance: this.#random.below(2),
      seq: Math.max(0, this.#slot - this.#random.below(6)),
    };
    this.writes.push({ type: "retire", ...watermark });
    this.log.retire([watermark]);
  }

  /** Begins a write, or ends the one that is under way. */
  proceed(): void {
    if (this.device.isWriting) this.device.sync();
    else this.log.flush();
    expect(this.log.durablePosition).toBeLessThanOrEqual(this.#holds[0] ?? this.writes.length);
  }

  settle(): void {
    while (this.#holds.length > 0) this.#release();
    while (this.device.isWriting || this.log.durablePosition < this.writes.length) this.proceed();
  }

  /** Compares the log with the model of its durable writes. */
  check(): void {
    const model = new Model(this.writes.slice(0, this.log.durablePosition));
    expect([this.log.index.epoch, ...liveIn(this.log)].join()).toBe([model.epoch, ...model.live].join());
    const served = servedBy(this.log);
    const wrong = [...served].filter(
      ([name, text]) => model.versions.get(name)?.texts.includes(text) !== true,
    );
    const isUnlimited = this.#sizes.historyBytesMax === Number.POSITIVE_INFINITY;
    const missing = [...model.versions].filter(([name, { isDropped }]) => !isDropped && !served.has(name));
    expect([...wrong, ...(isUnlimited ? missing : [])]).toEqual([]);
  }

  #beginEpoch(): void {
    this.#count += 1;
    this.#slot = 0;
    this.writes.push({ type: "epoch", epoch: this.#count });
    this.log.beginEpoch(this.#count);
  }

  #hold(): void {
    this.#holds.push(this.writes.length);
    this.log.hold();
  }

  #release(): void {
    if (this.#holds.shift() !== undefined) this.log.release();
  }

  /** What a recovery has found counts as acknowledged from then on. */
  #crash(): void {
    const random = this.#random;
    const acknowledged = this.log.durablePosition;
    const chance = random.below(11) / 10;
    const kind = random.below(10);
    if (kind < 2) this.device.failSync();
    else if (kind < 4) this.device.kill();
    else this.device.failPower(() => random.chance(chance));
    this.log = this.open();
    this.log.repair();
    expect(this.log.durablePosition).toBeGreaterThanOrEqual(acknowledged);
    expect(this.log.durablePosition).toBeLessThanOrEqual(this.#holds[0] ?? this.writes.length);
    this.writes.length = this.log.durablePosition;
    this.#holds = [];
    this.check();
  }
}

function liveIn(log: WriteAheadLog): string[] {
  return [...log.reader.records()].map(({ key, value }) => `${nameOf(key)} ${Buffer.from(value)}`);
}

/** All live and retired records that the log gives out, by key. */
function servedBy(log: WriteAheadLog): Map<string, string> {
  const found = LANES.flatMap((lane) =>
    log.reader
      .range(lane, 0, 1_000_000, Number.POSITIVE_INFINITY)
      .map(({ seq, value }) => [nameOf({ ...lane, seq }), `${Buffer.from(value)}`] as const),
  );
  return new Map(found);
}

test.each([0, 1_500, Number.POSITIVE_INFINITY])(
  "crashes at any write lose no acknowledged record and bring back no replaced one, with %d bytes of retained log",
  (historyBytesMax) => {
    for (const seed of seedsFrom(1, 25)) {
      const stage = new Stage(seed, historyBytesMax);
      for (let step = 1; step <= 300; step += 1) {
        stage.step();
        if (step % 50 === 0) stage.check();
      }
      stage.settle();
      stage.check();
      expect(stage.log.pendingBytes).toBe(0);
    }
  },
);

test("a record that stays live does not keep old segments, and the retained log stays near its limit", () => {
  const historyBytesMax = 4_000;
  const stage = new Stage(1, historyBytesMax);
  const key = { instance: 0, kind: KEPT, seq: 7 };
  stage.log.append(key, Buffer.from("first"), true);
  stage.writes.push({ type: "record", key, text: "first" });
  for (let round = 0; round < 1_000; round += 1) {
    stage.append();
    stage.retire();
    stage.settle();
  }
  stage.check();
  const bytes = stage.log.index.end - (stage.device.segments()[0] ?? 0);
  expect(bytes).toBeGreaterThan(historyBytesMax);
  expect(bytes).toBeLessThan(2 * historyBytesMax);
  expect(servedBy(stage.log).size).toBeGreaterThan(liveIn(stage.log).length + 5);
});

test("a damaged byte is refused or harmless, and only in the last group can it pass for a crash", () => {
  const stage = new Stage(3, 1_500);
  for (let step = 0; step < 120; step += 1) stage.step();
  stage.settle();
  const before = { end: stage.log.index.end, live: liveIn(stage.log).join() };
  stage.append();
  stage.settle();
  const live = liveIn(stage.log).join();
  const served = servedBy(stage.log);
  const outcomeAt = (offset: number): string => {
    try {
      const log = stage.open();
      const found = liveIn(log).join();
      if (found === before.live && offset >= before.end) return "last group lost";
      const isTrue = [...servedBy(log)].every(([name, text]) => served.get(name) === text);
      return found === live && isTrue ? "harmless" : `wrong at byte ${offset}`;
    } catch (error) {
      if (error instanceof DamagedRecordError) return "refused";
      throw error;
    }
  };
  const outcomes = new Set<string>();
  const segments = stage.device.segments();
  expect(segments.length).toBeGreaterThan(2);
  for (const [at, segment] of segments.entries()) {
    for (let offset = segment; offset < (segments[at + 1] ?? stage.log.index.end); offset += 1) {
      stage.device.damage(segment, offset - segment, 1 << (offset % 8));
      outcomes.add(outcomeAt(offset));
      stage.device.damage(segment, offset - segment, 1 << (offset % 8));
    }
  }
  expect([...outcomes].sort()).toEqual(["harmless", "last group lost", "refused"]);
});
