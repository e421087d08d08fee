import { expect, test } from "vitest";
import { Tally } from "../../run/tally.ts";
import type { Note } from "./journal.ts";
import { judgeJobs } from "./judge-jobs.ts";
import { judgeMessages } from "./judge-messages.ts";
import { judgeSeries } from "./judge-series.ts";

const start: Note = { type: "start", job: "byKey", argument: { run: 0, from: 0, to: 2, endsBadly: false } };
const visit = (key: number, visits = 0): Note => ({ type: "visit", run: 0, key, visits });
const done = (visited: number, failed = 0): Note => ({ type: "done", run: 0, visited, failed });
const spoil: Note = { type: "write", key: 1, row: { rank: 0, isBad: true, visits: 0 } };
const remove: Note = { type: "write", key: 1, row: null };
const cancel: Note = { type: "cancel", run: 0 };

test("a job may leave out a deleted entry, repeat a failed one after its end, and be cancelled", () => {
  judgeJobs([start, visit(0), remove, done(1)], new Tally());
  judgeJobs([start, spoil, visit(0), done(1, 1), { type: "mend" }, visit(1)], new Tally());
  expect(() => judgeJobs([start, visit(0), cancel], new Tally())).not.toThrow();
});

test.each<[string, Note[]]>([
  ["visits 0 twice", [visit(0), visit(0, 1)]],
  ["visits 2, which was not in its range", [visit(2)]],
  ["visits 1, which has left its range", [remove, visit(1)]],
  ["has failed at 1, and its writes stay", [spoil, visit(1)]],
  ["sees 1 earlier visits", [visit(0, 1)]],
  ["visits 0 when it is cancelled", [cancel, visit(0)]],
  ["ends when it is cancelled", [cancel, done(0)]],
  ["ends without a visit of 1", [visit(0), done(1)]],
  ["counts 3 visits", [visit(0), visit(1), done(3)]],
  ["counts 0 failed entries", [spoil, visit(0), done(1)]],
  ["has never visited 1", [spoil, visit(0), done(1, 1)]],
  ["has never ended", []],
])("S25 objects to a job that %s", (text, notes) => {
  expect(() => judgeJobs([start, ...notes], new Tally())).toThrow(text);
});

const HOUR = 3_600_000;
const hourly = (hour: number, previous: number | null, now = hour): Note => ({
  type: "occurrence",
  series: "hourly",
  at: hour * HOUR,
  previous: previous === null ? null : previous * HOUR,
  now: now * HOUR,
});

test.each<[string, Note[]]>([
  ["has run twice", [hourly(1, null), hourly(1, null)]],
  ["02:00:00.000Z has never run", [hourly(1, null), hourly(3, 1)]],
  ["01:00:00.000Z has never run", []],
  ["is no time of its calendar", [hourly(1.5, null)]],
  ["is told null", [hourly(1, null), hourly(2, null)]],
  ["early", [hourly(1, null, 0.9)]],
])("S26 objects to a series: %s", (text, notes) => {
  expect(() => judgeSeries(notes, { from: 0.6 * HOUR, until: HOUR }, new Tally())).toThrow(text);
});

const MESSAGE = { id: "a", to: "alpina", body: { text: "paid" } };
const send: Note = { type: "send", ...MESSAGE };
const arrival = { ...MESSAGE, answer: 1 };
const answer: Note = { type: "answer", ...arrival };

test.each<[string, Note[], (typeof arrival)[]]>([
  ["share the key", [send, send], []],
  ["was sent as undefined", [], [arrival]],
  ["to beacon, and was sent", [send], [{ ...arrival, to: "beacon" }]],
  ["has never arrived", [send], []],
  ["has never run", [send], [arrival]],
  ["has run 2 times", [send, answer, answer], [arrival]],
  ["which no receiver has said", [send, answer], [{ ...arrival, answer: 2 }]],
])("S27 and S28 object to a message: %s", (text, notes, deliveries) => {
  expect(() => judgeMessages(notes, deliveries, new Tally())).toThrow(text);
});
