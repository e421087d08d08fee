import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, test } from "vitest";
import { Phase, TurnTask } from "./turn.ts";

test("tasks run once in a turn, in the order of their phases", async () => {
  const ran: string[] = [];
  const tasks = Object.entries(Phase).map(([name, phase]) => new TurnTask(phase, () => ran.push(name)));
  for (const task of [...tasks.toReversed(), ...tasks]) task.schedule();
  expect(ran).toEqual([]);
  await nextTurn();
  expect(ran).toEqual(["Input", "Timers", "Replies", "Log", "Peers", "Alarm"]);
});

test("what the log releases is written in the same turn, and earlier replies do not wait for the log", async () => {
  const ran: string[] = [];
  const replies = new TurnTask(Phase.Replies, () => ran.push("replies"));
  const peers = new TurnTask(Phase.Peers, () => ran.push("peers"));
  const log = new TurnTask(Phase.Log, () => {
    ran.push("log");
    for (const task of [peers, replies]) task.schedule();
  });
  new TurnTask(Phase.Input, () => {
    for (const task of [peers, log, replies]) task.schedule();
  }).schedule();
  await nextTurn();
  expect(ran).toEqual(["replies", "log", "replies", "peers"]);
});

test("a task that schedules itself runs once in each turn", async () => {
  let runs = 0;
  const task: TurnTask = new TurnTask(Phase.Input, () => {
    runs += 1;
    if (runs < 3) task.schedule();
  });
  task.schedule();
  for (const expected of [1, 2, 3, 3]) {
    await nextTurn();
    expect(runs).toBe(expected);
  }
});
