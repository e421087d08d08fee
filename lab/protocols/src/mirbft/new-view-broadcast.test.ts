import type { Effect } from "@destiny/core/effects/effects";
import { Port } from "@destiny/core/effects/port";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { Vote } from "@destiny/core/wire/peers/messages";
import { digest } from "@destiny/testkit/wire/vectors";
import { expect, test } from "vitest";
import { MirKind } from "./messages.ts";
import { NewViewBroadcast } from "./new-view-broadcast.ts";

const ONE = digest("one");
const OTHER = digest("other");

function voteOf(kind: number, view: number, name: string): Vote {
  return new Vote({ kind, view, seq: 0, digest: name, share: new Uint8Array(0) });
}

/** Replica 0 of four, on its way to epoch 1, whose primary is replica 1. */
class Stage {
  readonly effects: Effect[] = [];
  position = { view: 1, active: false };
  readonly newViews = new NewViewBroadcast({
    self: 0,
    faults: FaultModel.byzantine(4),
    port: new Port({ push: (effect) => void this.effects.push(effect) }, 9),
    timer: 1,
    delay: 100,
    position: () => this.position,
  });

  /** What it has told the others since it was last asked. */
  said(): readonly string[] {
    return this.effects.splice(0).flatMap((effect) => {
      if (effect.type !== "broadcast") return [];
      const { kind, digest: name } = effect.message as Vote;
      return `${kind === MirKind.Echo ? "echo" : "ready"} ${name === ONE ? "one" : "other"}`;
    });
  }

  hear(kind: number, ...senders: number[]): boolean[] {
    return senders.map((from) => this.newViews.receive(from, voteOf(kind, 1, ONE)));
  }
}

test("5: an epoch begins when a quorum is ready for its NewView, and not before", () => {
  const stage = new Stage();
  expect(stage.newViews.isAgreed(1, ONE)).toBe(false);
  expect(stage.said()).toEqual(["echo one"]);
  expect(stage.hear(MirKind.Echo, 2)).toEqual([false]);
  expect(stage.said()).toEqual(["ready one"]);
  expect(stage.hear(MirKind.Ready, 1, 2)).toEqual([false, true]);
  expect(stage.newViews.isAgreed(1, ONE)).toBe(true);
  expect(stage.newViews.isAgreed(1, OTHER)).toBe(false);
});

test("5: of two NewViews of one epoch a replica supports the first, after a restart too", () => {
  const stage = new Stage();
  stage.newViews.isAgreed(1, ONE);
  stage.newViews.isAgreed(1, OTHER);
  const logged = stage.effects.flatMap((effect) =>
    effect.type === "persist" ? [effect.record.message] : [],
  );
  expect(stage.said()).toEqual(["echo one"]);
  const restarted = new Stage();
  for (const vote of logged) restarted.newViews.recover(vote as Vote);
  restarted.newViews.isAgreed(1, OTHER);
  expect(restarted.said()).toEqual([]);
});

test("5: the messages of the broadcast are repeated until the epoch has begun", () => {
  const stage = new Stage();
  stage.newViews.isAgreed(1, ONE);
  stage.said();
  stage.newViews.tick();
  expect(stage.said()).toEqual(["echo one"]);
  stage.position = { view: 1, active: true };
  stage.newViews.tick();
  expect(stage.said()).toEqual([]);
});

test("5: votes for epochs that are over, or far away, are not kept", () => {
  const stage = new Stage();
  stage.position = { view: 5, active: true };
  for (const view of [4, 1000]) {
    for (const from of [1, 2, 3]) stage.newViews.receive(from, voteOf(MirKind.Ready, view, ONE));
    expect(stage.newViews.isAgreed(view, ONE)).toBe(false);
  }
  expect(stage.said()).toEqual([]);
});
