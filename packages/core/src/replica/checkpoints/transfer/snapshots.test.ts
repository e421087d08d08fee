import { hash } from "node:crypto";
import { ModelState, valuesOf } from "@destiny/testkit/state/model-state";
import { expect, test } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { Port } from "../../../effects/port.ts";
import { ROOT } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import type { Anchor } from "../../../wire/peers/anchor.ts";
import { FetchNodes, type NodePlace, StateDeclined, StatePages } from "../../../wire/peers/state-transfer.ts";
import { REQUESTS_MAX, Snapshots } from "./snapshots.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");

const TREE_ROOT: NodePlace = { depth: 0, path: "" };

/** A replica that takes checkpoints, and peers that ask for them. */
class Stage {
  readonly snapshots: Snapshots;
  #newest: Anchor | null = null;
  #saved = 0;
  readonly #effects: Effect[] = [];

  constructor() {
    const port = new Port({ push: (effect) => void this.#effects.push(effect) }, ROOT);
    this.snapshots = new Snapshots({ port, newest: () => this.#newest });
  }

  save(seq: number): readonly number[] {
    this.#saved = seq;
    return this.snapshots.onSaved(seq, STATE.snapshot);
  }

  stabilise(seq: number): void {
    this.#newest = stateAt(seq).anchor;
  }

  fetch(from: number, seq: number, places: readonly NodePlace[] = [TREE_ROOT]): Effect[] {
    this.snapshots.onFetch(from, new FetchNodes({ seq, ticket: 9, places }));
    return this.#effects.splice(0);
  }

  /** Whether that checkpoint is served. */
  serves(from: number, seq: number): boolean {
    return this.fetch(from, seq).some(
      (effect) => effect.type === "send" && effect.message instanceof StatePages,
    );
  }

  /** Whether that checkpoint stays beside the next one that is saved. */
  keeps(seq: number): boolean {
    return this.save(this.#saved + 8).includes(seq);
  }

  /** The last one saved is stable. */
  settle(): void {
    this.stabilise(this.#saved);
  }

  periods(count: number): void {
    for (let i = 0; i < count; i += 1) this.snapshots.tick();
  }
}

const stateAt = (seq: number): ModelState => new ModelState(digestOf, seq, valuesOf(4, 10));
const STATE = stateAt(8);

function onlyMessage(effects: readonly Effect[]): unknown {
  expect(effects).toHaveLength(1);
  const [effect] = effects;
  return effect?.type === "send" ? effect.message : effect;
}

test("a request for a place without a node is reported", () => {
  const stage = new Stage();
  stage.save(8);
  const report = [{ type: "report", peer: 1, reason: Misbehaviour.NotForUs }];
  expect(stage.fetch(1, 8, [TREE_ROOT, { depth: 32, path: "abcd" }])).toEqual(report);
});

test("the newest stable checkpoint and those that may become stable are kept until the next one is stable", () => {
  const stage = new Stage();
  expect(stage.save(8)).toEqual([]);
  stage.stabilise(8);
  expect(stage.save(16)).toEqual([8]);
  expect(stage.save(24)).toEqual([8, 16]);
  stage.stabilise(16);
  expect(stage.save(32)).toEqual([16, 24]);
  expect([8, 16, 24, 32].map((seq) => stage.serves(1, seq))).toEqual([false, true, true, true]);
  for (let seq = 40; seq <= 80; seq += 8) stage.save(seq);
  expect(stage.save(88)).toEqual([16, 24, 32, 40, 48, 56, 64, 72, 80]);
  stage.stabilise(80);
  stage.periods(6); // The requests above have pinned a checkpoint.
  expect(stage.save(96)).toEqual([80, 88]);
});

test("the one that is being fetched stays for as long as somebody asks for it", () => {
  const stage = new Stage();
  stage.save(8);
  stage.stabilise(8);
  stage.fetch(1, 8);
  let seq = 8;
  for (let period = 0; period < 20; period += 1) {
    seq += 8;
    stage.save(seq);
    stage.stabilise(seq);
    stage.periods(1);
    if (period % 3 === 0) expect(stage.serves(1, 8)).toBe(true);
  }
  stage.periods(6);
  stage.save(seq + 8);
  expect(stage.serves(1, 8)).toBe(false);
});

test("a peer's pin on a checkpoint expires, and a waiting peer goes before the last holder", () => {
  const stage = new Stage();
  stage.save(8);
  stage.stabilise(8);
  let periods = 0;
  for (; periods < 200; periods += 1) {
    stage.fetch(1, 8); // In the end by its last user again, in vain.
    if (periods > 5 && !stage.keeps(8)) break;
    stage.periods(1);
    if (periods !== 5) continue;
    stage.save(16);
    stage.stabilise(16);
    stage.fetch(2, 16);
  }
  expect(periods).toBeGreaterThan(30);
  expect(periods).toBeLessThan(100);
  stage.fetch(2, 16);
  stage.settle();
  expect(stage.keeps(16)).toBe(true);
});

test("a peer's pin moves to a newer checkpoint if no other peer uses the old one", () => {
  const stage = new Stage();
  stage.save(8);
  stage.stabilise(8);
  stage.fetch(1, 8);
  stage.fetch(2, 8);
  stage.save(16);
  stage.stabilise(16);
  stage.fetch(1, 16);
  expect(stage.keeps(8)).toBe(true);
  stage.fetch(2, 16);
  stage.settle();
  expect([8, 16].map((seq) => stage.keeps(seq))).toEqual([false, true]);
});

test("a peer that asks for a missing checkpoint is offered an available one, which is then kept for it", () => {
  const stage = new Stage();
  stage.save(8);
  const declined = stage.fetch(1, 4);
  expect(onlyMessage(declined)).toEqual(new StateDeclined({ seq: 4, ticket: 9 }));
  stage.stabilise(8);
  const [anchor, none] = stage.fetch(1, 4).map((effect) => (effect.type === "send" ? effect.message : null));
  expect(anchor).toMatchObject({ seq: 8 });
  expect(none).toBeInstanceOf(StateDeclined);
  for (let seq = 16; seq <= 48; seq += 8) {
    stage.save(seq);
    stage.stabilise(seq);
  }
  expect(stage.serves(1, 8)).toBe(true);
});

test("one peer is not answered for ever in one period", () => {
  const stage = new Stage();
  stage.save(8);
  for (let i = 0; i < REQUESTS_MAX; i += 1) expect(stage.serves(1, 8)).toBe(true);
  expect(stage.fetch(1, 8)).toEqual([{ type: "report", peer: 1, reason: Misbehaviour.TooManyPulls }]);
  expect(stage.serves(2, 8)).toBe(true);
  stage.periods(1);
  expect(stage.serves(1, 8)).toBe(true);
});
