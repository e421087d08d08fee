import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodeDelete } from "@destiny/core/key-value/plain-operations";
import type { Parameters } from "@destiny/core/parameters";
import { encodeKeyedCommand } from "@destiny/core/replica/state/idempotency/keyed-command";
import { decodeOutcome, type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { DISK_ROUND } from "@destiny/core/wire/peers/clock-reading";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { keyOf, request, Stage } from "./stage.ts";

const HOUR = 3_600_000;
const digest = (key: number): Uint8Array => encodeUtf8(`${key}`.padEnd(16));

/** A store whose callers ask for an hour. */
class Scene {
  stage: Stage;
  #now = 1_000_000;
  #timestamp = 0;
  readonly #parameters: Partial<Parameters>;
  readonly #staysAsSpare: boolean;

  constructor(parameters: Partial<Parameters> = {}, staysAsSpare = true, service = new KeyValue()) {
    this.#parameters = parameters;
    this.#staysAsSpare = staysAsSpare;
    this.stage = new Stage(parameters, { service });
  }

  call(client: string, key: number): Outcome {
    const command = { key: digest(key), former: [], fingerprint: digest(0), body: encodeDelete("a") };
    const keeping = { keepSeconds: 3_600, staysAsSpare: this.#staysAsSpare, notAfter: 2 ** 40 };
    this.#timestamp += 1;
    const sent = request(client, this.#timestamp, [encodeKeyedCommand({ ...command, ...keeping })]);
    const [results] = this.stage.execute(sent);
    const [result] = results ?? this.stage.execute(...this.stage.readings(this.#now)).flat();
    return decodeOutcome(result as Uint8Array);
  }

  has(client: string, key: number): boolean {
    return this.stage.state.keys.get({ identity: keyOf(client), key: digest(key) }) !== undefined;
  }

  /** The first two rounds date the keys. */
  pass(millis: number): void {
    for (const step of [1_000, 1_000, millis]) {
      this.#now += step;
      this.stage.agree(this.#now);
    }
  }

  restart(parameters = this.#parameters): void {
    const epoch = parameters !== this.#parameters && { epoch: { number: 1, slotsBefore: 10_000 } };
    this.stage = new Stage(parameters, { service: new KeyValue(), after: this.stage, ...epoch });
  }
}

test("a key answers repeats for a day, and then leaves nothing behind", () => {
  const scene = new Scene();
  scene.call("ada", 1);
  for (const hours of [2, 22]) {
    scene.pass(hours * HOUR - 10_000);
    scene.restart();
    expect(scene.call("ada", 1).first).toBeDefined();
  }
  scene.pass(60_000);
  const { keys, executor } = scene.stage.state;
  expect([scene.has("ada", 1), keys.spareBytes, executor.rounds.isAwaited]).toEqual([false, 0, false]);
});

test("the older level finds a command malformed that asks for a spare key", () => {
  const outcome = new Scene({ featureLevel: OLDEST_FEATURE_LEVEL }).call("ada", 1);
  expect(outcome).toEqual({ ok: false, code: OutcomeCode.Malformed });
});

test.each([{ retention: { idempotency: 20_000 } }, { shareBytes: 8_000 }])(
  "with %j, a busy client loses its own oldest keys, and not that of another",
  (parameters) => {
    const scene = new Scene(parameters);
    scene.call("bob", 0);
    for (let key = 0; key < 200; key += 1) {
      if (key % 10 === 0) scene.pass(HOUR + 10_000);
      expect(scene.call("ada", key).ok).toBe(true);
    }
    expect([scene.has("bob", 0), scene.has("ada", 0), scene.has("ada", 170)]).toEqual([true, false, true]);
  },
);

test("a lowered retention deletes spare keys before any other", () => {
  const scene = new Scene();
  for (const key of [1, 2, 3]) {
    scene.pass(2 * HOUR);
    scene.call("ada", key);
  }
  scene.restart({ retention: { idempotency: 800 } });
  scene.pass(0);
  expect([1, 2, 3].map((key) => scene.has("ada", key))).toEqual([false, true, true]);
});

test("on small disks, spare keys take no room from data, and a quarter of that for events", () => {
  const service = new KeyValue();
  vi.spyOn(service, "apply").mockReturnValue(new Uint8Array(262_144));
  const scene = new Scene({}, true, service);
  const { stage } = scene;
  const { keys, quota } = stage.state;
  for (let key = 0; key < 12; key += 1) {
    scene.call(`client ${key}`, key);
    scene.pass(HOUR + 10_000);
  }
  const before = keys.spareBytes;
  expect(quota.account.fixedBytes).toBeLessThan(10_000);
  stage.execute(...[0, 1].map((host) => stage.reading(`host ${host}`, 8_000_000, { round: DISK_ROUND })));
  scene.pass(0);
  expect([before > 3_000_000, keys.spareBytes < 1_000_000, scene.has("client 11", 11)]).toEqual([
    true,
    true,
    true,
  ]);
});

test("spare keys refuse no key and shorten none, stay in their room, and survive restarts", async () => {
  const parameters = { retention: { idempotency: 4_000 } };
  const step = fc.oneof(fc.constantFrom("ada", "ada", "bob", "cy"), fc.constantFrom(0, 0.6, 1.1, 1.1, 12));
  const holds = (steps: (string | number)[]): void => {
    const plain = new Scene(parameters, false);
    const steady = new Scene(parameters);
    const restarted = new Scene(parameters);
    const scenes = [plain, steady, restarted];
    steps.forEach((each, key) => {
      if (typeof each === "string")
        expect(new Set(scenes.map((scene) => scene.call(each, key).ok)).size).toBe(1);
      else for (const scene of scenes) scene.pass(each * HOUR);
      if (key % 7 === 0) {
        restarted.restart();
        // All replicas take the same checkpoints.
        steady.stage.checkpoint();
      }
      const lost = steps.filter(
        (client, old) => plain.has(`${client}`, old) && !steady.has(`${client}`, old),
      );
      const { bytes, spareBytes } = steady.stage.state.keys;
      expect([lost, bytes]).toEqual([[], plain.stage.state.keys.bytes]);
      if (typeof each === "number") expect(spareBytes).toBeLessThanOrEqual(Math.max(0, 4_000 - bytes));
    });
    expect(restarted.stage.checkpoint().root).toBe(steady.stage.checkpoint().root);
    steady.pass(25 * HOUR);
    expect(steady.stage.state.keys.isEmpty).toBe(true);
  };
  await fc.assert(fc.property(fc.array(step, { minLength: 40, maxLength: 60 }), holds), { numRuns: 8 });
});
