import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { HELLOS_PER_TURN, HelloQueue } from "./hello-queue.ts";

test("an organisation with many connections gets no more checks than another, and closed ones get none", async () => {
  const queue = new HelloQueue();
  const checked: string[] = [];
  const greet = (account: string, name: string, count: number) => {
    const connection = { source: "", pause: vi.fn(), resume: vi.fn() };
    for (let left = count; left > 0; left -= 1) void queue.run(account, connection, () => checked.push(name));
    return connection;
  };
  expect(greet("crowd", "a", HELLOS_PER_TURN).pause).not.toHaveBeenCalled();
  expect(checked.splice(0)).toHaveLength(HELLOS_PER_TURN);
  const [busy] = ["b", "c", "d"].map((name) => greet("crowd", name, HELLOS_PER_TURN));
  const modest = greet("modest", "M", 2);
  queue.forget(greet("gone", "X", 2));

  await nextTurn();
  expect([checked.slice(0, 7).join(""), checked.length]).toEqual(["bMcMdbc", HELLOS_PER_TURN]);
  expect(modest.resume).toHaveBeenCalled();
  expect(busy?.pause).toHaveBeenCalled();
  expect(busy?.resume).not.toHaveBeenCalled();
  await expect.poll(() => checked.length).toBe(3 * HELLOS_PER_TURN + 2);
});
