import { hash } from "node:crypto";
import { ModelState } from "@destiny/testkit/state/model-state";
import { expect, test } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { Port } from "../../../effects/port.ts";
import { ROOT } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { MemoryNodes } from "../../../state-tree/node-store.ts";
import { StateTree } from "../../../state-tree/state-tree.ts";
import { TreeHashing } from "../../../state-tree/tree-hashing.ts";
import type { Anchor } from "../../../wire/peers/anchor.ts";
import { FetchNodes, type NodePlace, StateDeclined, StatePages } from "../../../wire/peers/state-transfer.ts";
import { PENDING_ANSWERS_MAX } from "./pending-answers.ts";
import { Snapshots } from "./snapshots.ts";
import { TreeSnapshot } from "./tree-snapshot.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");

const SEQ = 8;
/** The root of the empty tree has one empty page. */
const PAGE: NodePlace = { depth: 5, path: "\0" };

/** A replica that holds one checkpoint. */
class Stage {
  readonly snapshots: Snapshots;
  readonly snapshot: TreeSnapshot;
  readonly effects: Effect[] = [];
  stable: Anchor | null = null;
  #isTimerSet = false;

  constructor() {
    const nodes = new HotNodes(digestOf, new MemoryNodes());
    const { root } = new StateTree(nodes).capture();
    new TreeHashing(root, nodes).advance(Number.POSITIVE_INFINITY);
    const port = new Port({ push: (effect) => void this.effects.push(effect) }, ROOT);
    const later = (): void => {
      this.#isTimerSet = true;
    };
    this.snapshot = new TreeSnapshot(root, nodes);
    this.snapshots = new Snapshots({ port, newest: () => this.stable, later });
    this.snapshots.onSaved(SEQ, this.snapshot);
  }

  fetch(from: number, ticket: number, count: number, last = PAGE): void {
    const places = [...Array.from({ length: count - 1 }, () => PAGE), last];
    this.snapshots.onFetch(from, new FetchNodes({ seq: SEQ, ticket, places }));
  }

  /** Lets the timer expire until it is not set again, and returns how often it has expired. */
  finish(): number {
    let count = 0;
    for (; this.#isTimerSet; count += 1) {
      this.#isTimerSet = false;
      this.snapshots.proceed();
    }
    return count;
  }

  get sent(): unknown[] {
    return this.effects.flatMap((effect) => (effect.type === "send" ? [effect.message] : []));
  }
}

test("a long answer is read over several events, and a short one does not wait for it", () => {
  const stage = new Stage();
  stage.fetch(1, 1, 1_000);
  stage.fetch(2, 2, 10);
  expect(stage.sent).toMatchObject([{ ticket: 2 }]);
  expect(stage.finish()).toBe(31);
  expect(stage.sent[1]).toBeInstanceOf(StatePages);
  expect(stage.sent[1]).toMatchObject({ ticket: 1, pieces: { length: 1_000 } });
});

test("a request is declined if its checkpoint is dropped between two slices", () => {
  const stage = new Stage();
  stage.fetch(1, 1, 1_000);
  for (let period = 0; period < 10; period += 1) stage.snapshots.tick();
  stage.snapshots.onSaved(SEQ + 1, stage.snapshot);
  stage.stable = new ModelState(digestOf, SEQ + 1, []).anchor;
  stage.snapshots.onSaved(SEQ + 2, stage.snapshot);
  stage.finish();
  expect(stage.sent).toEqual([stage.stable, expect.any(StateDeclined)]);
});

test("a peer that asks for a node that does not exist is reported, also in a later slice", () => {
  const stage = new Stage();
  stage.fetch(1, 1, 1_000, { depth: 2, path: "\0" });
  stage.finish();
  expect(stage.effects).toMatchObject([{ type: "report", peer: 1, reason: Misbehaviour.NotForUs }]);
});

test("a peer with too many unfinished answers loses its own oldest ones", () => {
  const stage = new Stage();
  stage.fetch(2, 100, 200);
  for (let ticket = 1; ticket <= PENDING_ANSWERS_MAX + 2; ticket += 1) stage.fetch(1, ticket, 200);
  stage.finish();
  const tickets = [100, ...Array.from({ length: PENDING_ANSWERS_MAX }, (_, index) => 3 + index)];
  expect(stage.sent).toMatchObject(tickets.map((ticket) => ({ ticket })));
});

test("a peer's request for a damaged node is reported to the store, gets no answer, and does not stop the replica", () => {
  const reported: Error[] = [];
  const store = Object.assign(new MemoryNodes(), {
    reportDamage: (error: Error) => void reported.push(error),
  });
  const nodes = new HotNodes(digestOf, store);
  const { root } = new StateTree(nodes).capture();
  new TreeHashing(root, nodes).advance(Number.POSITIVE_INFINITY);
  for (let id = 1; id < root.id; id += 1) store.write(id, Uint8Array.of(9));
  const stage = new Stage();
  stage.snapshots.onSaved(SEQ, new TreeSnapshot(nodes.rootAt(root.id), nodes));
  stage.fetch(1, 1, 1);
  expect(stage.effects).toEqual([]);
  expect(reported).toMatchObject([{ name: "DamagedStateError" }]);
  expect(() => nodes.check()).not.toThrow();
});
