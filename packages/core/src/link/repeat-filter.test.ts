import { expect, test } from "vitest";
import { type Message, MessageKind } from "../wire/messages.ts";
import { ScheduledLinks } from "./scheduled-links.ts";
import { trafficOf } from "./traffic.ts";

const viewChange: Message = { kind: MessageKind.PbftViewChange };

class Connection {
  seconds = 0;
  readonly links = new ScheduledLinks<null>({ now: () => this.seconds * 1e6, isBusy: () => false });
  scheduler = this.links.open(1, 1e6);

  sends(message: Message, isBroadcast = true, bytes = 14_000): boolean {
    const traffic = trafficOf(0, message, bytes, isBroadcast);
    return traffic === null || !this.scheduler.push(null, bytes, traffic);
  }

  /** Sends a heartbeat, and takes the acknowledgement of the oldest one. */
  beat(): void {
    this.scheduler.probe();
    this.scheduler.onAck({ chunks: 1, arrivedAt: this.seconds * 1e6, heldMicros: 0, isBusy: false });
  }
}

test("until a long message has arrived, a peer gets one copy that it asks for", () => {
  const link = new Connection();
  const forward = { kind: MessageKind.PbftViewChangeForward, viewChange };
  link.scheduler.probe();
  expect(link.sends(viewChange)).toBe(true);
  expect(link.sends(forward, false)).toBe(true);
  link.beat();
  link.seconds = 600;
  expect([link.sends(viewChange), link.sends(forward, false)]).toEqual([false, false]);
  link.beat();
  expect([link.sends(viewChange), link.sends(forward, false)]).toEqual([false, true]);
  expect(link.scheduler.waitingBytes).toBe(0);
});

test("a broadcast that has arrived without effect passes again after pauses that grow", () => {
  const link = new Connection();
  const sentAt: number[] = [];
  for (; link.seconds < 100; link.seconds += 1) {
    if (link.sends(viewChange)) sentAt.push(link.seconds);
    link.beat();
  }
  expect(sentAt).toEqual([0, 1, 2, 4, 12, 44, 76]);
});

test("another message, a short message and a new connection are not held back", () => {
  const link = new Connection();
  link.sends(viewChange);
  expect([link.sends({ ...viewChange }), link.sends(viewChange, true, 200)]).toEqual([true, true]);
  link.scheduler = link.links.open(1, 1e6);
  expect(link.sends(viewChange)).toBe(true);
});

test("a copy that is held back makes the link ask once for an acknowledgement", () => {
  const link = new Connection();
  const probes = [1, 2, 3].map(() => [link.sends(viewChange), link.scheduler.next()?.asksForAck]);
  expect(probes).toEqual([
    [true, undefined],
    [false, true],
    [false, undefined],
  ]);
});
