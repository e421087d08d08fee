import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { ModelState, valuesOf } from "@destiny/testkit/state/model-state";
import { expect, test } from "vitest";
import type { Effect } from "../../../effects/effects.ts";
import { Port } from "../../../effects/port.ts";
import { durationsOf } from "../../../kernel/durations.ts";
import { ROOT } from "../../../kernel/ids.ts";
import { Misbehaviour } from "../../../kernel/misbehaviour.ts";
import { UNMEASURED_LINKS } from "../../../kernel/peer-links.ts";
import type { Transit } from "../../../kernel/transit.ts";
import { HotNodes } from "../../../state-tree/hot-nodes.ts";
import type { Branch } from "../../../state-tree/node.ts";
import { MemoryNodes } from "../../../state-tree/node-store.ts";
import { FetchNodes, StateDeclined, StatePages } from "../../../wire/peers/state-transfer.ts";
import { StateTransfer } from "./state-transfer.ts";
import { TreeCollecting } from "./tree-collecting.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");

const TIMER = 4;

interface Asked {
  readonly to: number;
  readonly request: FetchNodes;
}

/** A replica that fetches, with its peers played by the test. */
class Stage {
  readonly transfer: StateTransfer;
  readonly installed: { seq: number; tree: string | null }[] = [];
  newest: ModelState;
  executed = 0;
  /** The last installed tree, whose nodes the next transfer reuses. */
  #own: Branch | null = null;
  readonly #nodes = new HotNodes(digestOf, new MemoryNodes());
  readonly #asked: Asked[] = [];
  readonly #accused: number[] = [];

  constructor(state: ModelState, n = 4, transit?: Transit) {
    this.newest = state;
    const port = new Port({ push: (effect) => this.#onEffect(effect) }, ROOT);
    this.transfer = new StateTransfer({
      self: 0,
      n,
      port,
      timer: TIMER,
      delay: 200_000,
      transit,
      executed: () => this.executed,
      newest: () => this.newest.anchor,
      collect: (anchor, before) => new TreeCollecting({ anchor, before, nodes: this.#nodes, own: this.#own }),
      install: ({ seq }, collected) => {
        this.installed.push({ seq, tree: collected.root.digest });
        this.#own = collected.root;
        this.executed = seq;
      },
    });
  }

  /** What was asked since the last time. */
  asked(): Asked[] {
    return this.#asked.splice(0);
  }

  /** Who was accused since the last time. */
  accused(): number[] {
    return this.#accused.splice(0);
  }

  answer({ to, request }: Asked, state: ModelState = this.newest): void {
    this.transfer.onAnswer(to, state.answer(request));
  }

  /** Answers whatever is asked, until nothing is. */
  answerAll(state: ModelState = this.newest): number {
    let answered = 0;
    for (let asked = this.asked(); asked.length > 0; asked = this.asked()) {
      for (const each of asked) this.answer(each, state);
      answered += asked.length;
    }
    return answered;
  }

  decline({ to, request }: Asked): void {
    this.transfer.onAnswer(to, new StateDeclined(request));
  }

  ticks(count: number): void {
    for (let i = 0; i < count; i += 1) this.transfer.tick();
  }

  expectInstalled(state: ModelState): void {
    expect(this.transfer.progress).toBeNull();
    expect(this.installed.splice(0)).toEqual([{ seq: state.seq, tree: state.anchor.path[0] }]);
  }

  #onEffect(effect: Effect): void {
    if (effect.type === "report") {
      expect(effect.reason).toBe(Misbehaviour.WrongState);
      this.#accused.push(effect.peer);
    } else if (effect.type === "send" && effect.message instanceof FetchNodes) {
      this.#asked.push({ to: effect.to, request: effect.message });
    }
  }
}

const small = new ModelState(digestOf, 8, valuesOf(6, 100));
const large = new ModelState(digestOf, 8, valuesOf(2_000, 3_000));

test.each([
  ["small", small],
  ["large", large],
])("a %s state is fetched and installed once, as a whole", (_name, state) => {
  const stage = new Stage(state);
  stage.transfer.start();
  expect(stage.transfer.progress).toEqual({ seq: 8, pagesDone: 0, pages: 0 });
  stage.answerAll();
  stage.expectInstalled(state);
  expect(stage.transfer.progress).toBeNull();
});

test("nodes that the replica has are not fetched, and an equal state needs only its root", () => {
  const stage = new Stage(small);
  stage.transfer.start();
  stage.answerAll();
  stage.expectInstalled(small);
  stage.newest = new ModelState(digestOf, 16, small.values);
  stage.transfer.start();
  expect(stage.answerAll()).toBeLessThanOrEqual(3);
  stage.expectInstalled(stage.newest);
});

test("nothing is fetched that is not ahead of us, and the transfer ends when logs were quicker", () => {
  const stage = new Stage(small);
  stage.executed = 8;
  stage.transfer.start();
  expect(stage.transfer.active).toBe(false);
  stage.executed = 3;
  stage.transfer.start();
  expect(stage.transfer.active).toBe(true);
  stage.executed = 8;
  stage.ticks(1);
  expect(stage.transfer.active).toBe(false);
  expect(stage.installed).toEqual([]);
});

test("several sources share a transfer, and pages that one withholds are requested from another", () => {
  const stage = new Stage(large);
  stage.transfer.start();
  const sources = new Set<number>();
  let silent = 0;
  for (let round = 0; round < 400 && stage.transfer.active; round += 1) {
    for (const asked of stage.asked()) {
      sources.add(asked.to);
      if (asked.to === 2 && asked.request.places[0]?.depth !== 0) silent += 1;
      else stage.answer(asked);
    }
    stage.transfer.renew();
    if (round % 4 === 3) stage.ticks(1);
  }
  expect([...sources].sort()).toEqual([1, 2, 3]);
  expect(silent).toBeGreaterThan(1);
  stage.expectInstalled(large);
});

test("a late answer is accepted, and an unrequested answer is not", () => {
  const stage = new Stage(small, 2);
  stage.transfer.start();
  const [first] = stage.asked() as [Asked];
  stage.transfer.onAnswer(
    1,
    small.answer(new FetchNodes({ ...first.request, ticket: first.request.ticket + 1 })),
  );
  stage.transfer.onAnswer(3, small.answer(first.request));
  expect(stage.asked()).toEqual([]);
  stage.ticks(6);
  stage.answer(first);
  stage.answerAll();
  stage.expectInstalled(small);
});

test("a liar is named, and not asked again while there is anybody else", () => {
  const stage = new Stage(small);
  stage.transfer.start();
  const asked = stage.asked();
  const [liar] = asked as [Asked];
  stage.answer(liar, large);
  expect(stage.accused()).toEqual([liar.to]);
  for (const other of asked.slice(1)) stage.answer(other);
  const next = stage.asked();
  expect(next.map(({ to }) => to)).not.toContain(liar.to);
  const [pages] = next as [Asked];
  const { seq, ticket } = pages.request;
  stage.transfer.onAnswer(pages.to, new StatePages({ seq, ticket, pieces: [] }));
  expect(stage.accused()).toEqual([pages.to]);
  expect(stage.installed).toEqual([]);
  stage.transfer.renew();
  stage.ticks(1);
  stage.answerAll();
  stage.expectInstalled(small);
});

test("if no source has the state, the transfer turns to a newer one and reuses the fetched pages", () => {
  const stage = new Stage(large, 3);
  stage.transfer.start();
  for (const asked of stage.asked()) stage.answer(asked);
  const open = stage.asked();
  while (open.length > 0 && (stage.transfer.progress?.pagesDone ?? 0) < 500) {
    stage.answer(open.shift() as Asked);
    open.push(...stage.asked());
  }
  const { pagesDone: done = 0, pages = 0 } = stage.transfer.progress ?? {};
  expect(done).toBeGreaterThanOrEqual(500);
  const next = new ModelState(digestOf, 16, large.values.with(5, new Uint8Array(3_000)));
  stage.newest = next;
  for (const asked of open) stage.decline(asked);
  expect(stage.transfer.progress?.seq).toBe(16);
  let pieces = 0;
  for (let asked = stage.asked(); asked.length > 0; asked = stage.asked()) {
    for (const each of asked) {
      pieces += each.request.places.length;
      stage.answer(each);
    }
  }
  expect(pieces).toBeLessThan(pages - done + 400);
  stage.expectInstalled(next);
});

test("as long as somebody has it, and sends of it, no newer one is aimed at", () => {
  const stage = new Stage(large, 2);
  stage.transfer.start();
  for (const asked of stage.asked()) stage.answer(asked);
  stage.newest = new ModelState(digestOf, 16, valuesOf(3, 5));
  for (let round = 0; round < 6; round += 1) {
    const asked = stage.asked();
    stage.ticks(3);
    for (const each of asked.slice(0, 1)) stage.answer(each, large);
    expect(stage.transfer.progress?.seq).toBe(8);
  }
  stage.ticks(300); // Silence.
  expect(stage.transfer.progress?.seq).toBe(16);
});

test("a source that only shows that it has a state, which the others lack, holds the transfer for a limited time", () => {
  const stage = new Stage(large);
  stage.transfer.start();
  const [opening, ...others] = stage.asked() as [Asked, ...Asked[]];
  stage.answer(opening);
  for (const asked of others) stage.decline(asked);
  stage.newest = new ModelState(digestOf, 16, valuesOf(3, 5));
  const isOpening = ({ to, request }: Asked): boolean =>
    to === opening.to && isDeepStrictEqual(request.places, opening.request.places);
  for (let tick = 0; tick < 100; tick += 1) {
    expect(stage.transfer.progress?.seq).toBe(8);
    for (const asked of stage.asked()) {
      if (isOpening(asked)) stage.answer(asked, large);
      else if (asked.to !== opening.to) stage.decline(asked);
    }
    stage.ticks(1);
  }
  expect(stage.transfer.progress?.seq).toBe(16);
  for (const asked of stage.asked().filter(({ request }) => request.seq === 16)) stage.answer(asked);
  stage.answerAll();
  stage.expectInstalled(stage.newest);
});

test("a peer that declines every state does not keep a long transfer from ending", () => {
  const stage = new Stage(large, 3);
  const states = new Map([[large.seq, large]]);
  stage.transfer.start();
  const targets: number[] = [];
  for (let tick = 1; tick <= 700; tick += 1) {
    const asked = stage.asked();
    for (const each of asked.filter(({ to }) => to === 1)) stage.decline(each);
    const served = asked.find(({ to }) => to === 2);
    // Only the root arrives, so every target outlasts the test.
    if (served?.request.places.length === 1) stage.answer(served, states.get(served.request.seq));
    if (tick % 100 === 50) {
      stage.newest = new ModelState(digestOf, stage.newest.seq + 8, large.values);
      states.set(stage.newest.seq, stage.newest);
    }
    const before = stage.transfer.progress?.seq;
    stage.ticks(1);
    if (stage.transfer.progress?.seq !== before) targets.push(tick);
  }
  expect(targets).toEqual([100, 300, 700]);
});

test("the timer runs while something is fetched, and only then", () => {
  const effects: Effect[] = [];
  const port = new Port({ push: (effect) => void effects.push(effect) }, ROOT);
  const options = { self: 0, n: 2, port, timer: TIMER, delay: 7 };
  const nodes = new HotNodes(digestOf, new MemoryNodes());
  let executed = 0;
  const transfer = new StateTransfer({
    ...options,
    executed: () => executed,
    newest: () => small.anchor,
    collect: (anchor, before) => new TreeCollecting({ anchor, before, nodes, own: null }),
    install: ({ seq }) => {
      executed = seq;
    },
  });
  transfer.start();
  const timers = (): Effect[] => effects.filter(({ type }) => type.endsWith("timer"));
  expect(timers()).toEqual([{ type: "set-timer", instance: ROOT, timer: TIMER, delay: 7 }]);
  transfer.tick();
  expect(timers()).toHaveLength(2);
  for (const effect of effects)
    if (effect.type === "send") transfer.onAnswer(1, small.answer(effect.message as FetchNodes));
  expect(timers().slice(2)).toEqual([{ type: "cancel-timer", instance: ROOT, timer: TIMER }]);
  expect(executed).toBe(8);
});

test.each([true, false])("a late request is repeated only if its source is not sending: %s", (isSending) => {
  const links = {
    ...UNMEASURED_LINKS,
    of: (peer: number) => ({ ...UNMEASURED_LINKS.of(peer), incomingBytes: 1 }),
  };
  const stage = new Stage(new ModelState(digestOf, 8, []), 4, {
    links,
    durations: durationsOf(2_000_000),
    isSending: (_) => isSending,
  } as Transit);
  stage.transfer.start();
  stage.asked();
  for (let tick = 0; tick < 20; tick += 1) stage.transfer.tick();
  expect([stage.asked().length === 0, stage.transfer.isMoving]).toEqual([isSending, isSending]);
});
