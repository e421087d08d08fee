import type { WaitingMessage } from "@destiny/core/wire/clients/outgoing-messages";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { ChannelDelivery } from "./channel-delivery.ts";
import type { Posted } from "./post-message.ts";

const DAY = 86_400_000;

beforeEach(() => void vi.useFakeTimers({ now: 0, toFake: ["setTimeout", "clearTimeout", "Date"] }));
afterEach(() => void vi.useRealTimers());

class Countdown {
  readonly stop: () => void;

  constructor(millis: number, callback: () => void) {
    const timer = setTimeout(callback, millis);
    this.stop = () => clearTimeout(timer);
  }
}

/** A channel's messages in a cluster, a receiver and a delivery between them. */
class Scene {
  readonly waiting = new Set<number>();
  readonly posts: { number: number; at: number }[] = [];
  readonly warnings: string[] = [];
  receive: (number: number) => Posted["outcome"] | Promise<Posted["outcome"]> = () => "delivered";
  failing: "page" | "acknowledge" | undefined;
  reads = 0;
  #last = 0;
  readonly delivery = new ChannelDelivery({
    channel: "erp",
    timing: { runningMillis: () => Date.now(), Countdown },
    warn: (text) => this.warnings.push(text),
    post: async ({ number }) => {
      this.posts.push({ number, at: Date.now() });
      return { outcome: await this.receive(number), answer: undefined, cause: "as scripted" };
    },
    mailbox: {
      page: async (_, after, countMax) => {
        this.reads += 1;
        if (this.failing === "page") throw new Error("no quorum");
        const numbers = this.waiting.values().filter((number) => number > after);
        return [...numbers.take(countMax)].map((number) => ({ number, id: "id" }) as WaitingMessage);
      },
      acknowledge: async (_, number) => {
        if (this.failing === "acknowledge") throw new Error("no quorum");
        return this.waiting.delete(number);
      },
    },
  });

  async send(count: number, millis = 0): Promise<void> {
    for (let sent = 0; sent < count; sent += 1) this.waiting.add(++this.#last);
    this.delivery.deliverUpTo(this.#last);
    await vi.advanceTimersByTimeAsync(millis);
  }

  timesOf(number: number): number[] {
    return this.posts.filter((post) => post.number === number).map(({ at }) => at);
  }
}

test("messages begin in their order, eight at a time, and an idle channel reads nothing", async () => {
  const scene = new Scene();
  scene.receive = () => new Promise((resolve) => setTimeout(resolve, 10, "delivered"));
  await scene.send(200);
  expect(scene.posts).toHaveLength(8);
  await scene.send(0, 1_000);
  expect(scene.posts.map(({ number }) => number)).toEqual(Array.from({ length: 200 }, (_, at) => at + 1));
  expect(scene.waiting.size).toBe(0);
  const { reads } = scene;
  await scene.send(0, DAY);
  expect([scene.reads, vi.getTimerCount()]).toEqual([reads, 0]);
});

test.each(["refused", "unavailable"] as const)(
  "a message that is always %s has growing pauses, and delays no other",
  async (outcome) => {
    const scene = new Scene();
    scene.receive = (number) => (number === 1 ? outcome : "delivered");
    await scene.send(1, 2_400_000);
    const pauses = scene.timesOf(1).map((at, index, all) => (at - (all[index - 1] ?? 0)) / 1_000);
    expect(pauses).toEqual([0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600]);
    expect(scene.warnings).toHaveLength(4);
    await scene.send(100);
    expect([...scene.waiting]).toEqual([1]);
  },
);

test("many refused messages, whose repeats hang, delay no new message", async () => {
  const scene = new Scene();
  scene.receive = () => "refused";
  await scene.send(300);
  scene.receive = (number) => (number > 300 ? "delivered" : new Promise(() => undefined));
  await scene.send(0, 60_000);
  await scene.send(20);
  expect(scene.waiting.size).toBe(300);
});

test("a receiver that is down for a day gets one probe each half minute, and then everything", async () => {
  const scene = new Scene();
  scene.receive = () => "unavailable";
  await scene.send(500, DAY);
  expect(scene.posts.length).toBeLessThan(DAY / 30_000 + 30);
  scene.receive = () => "delivered";
  await scene.send(0, 630_000);
  expect(scene.waiting.size).toBe(0);
});

test("a message that was removed meanwhile is not sent again, nor from an old page", async () => {
  const scene = new Scene();
  scene.receive = () => "unavailable";
  await scene.send(60, 20_000);
  const count = scene.posts.length;
  scene.waiting.clear();
  await scene.send(0, DAY);
  expect([scene.posts.length, vi.getTimerCount()]).toEqual([count, 0]);
});

test.each(["page", "acknowledge"] as const)("nothing is lost while %s fails", async (failing) => {
  const scene = new Scene();
  scene.failing = failing;
  await scene.send(3, 60_000);
  expect(scene.reads).toBeLessThan(20);
  expect(scene.warnings[0]).toContain("no quorum");
  scene.failing = undefined;
  await scene.send(0, 64_000);
  expect(scene.waiting.size).toBe(0);
});

test("a closed delivery begins nothing", async () => {
  const scene = new Scene();
  scene.receive = () => "refused";
  await scene.send(1);
  scene.delivery.close();
  await scene.send(1, DAY);
  expect(scene.posts).toHaveLength(1);
});
