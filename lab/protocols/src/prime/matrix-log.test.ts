import { FaultModel } from "@destiny/core/kernel/fault-model";
import { expect, test } from "vitest";
import { Matrix } from "./matrix.ts";
import { MatrixLog } from "./matrix-log.ts";
import { PrimeSummary } from "./messages.ts";

const faults = FaultModel.byzantine(4);
const signature = new Uint8Array(0);

/** Three replicas have reached this, and replica 1 starts at a number. */
function matrix(reached: readonly number[], start = 1): Matrix {
  const rows = [0, 1, 2].map(
    (signer) => new PrimeSummary({ signer, start: signer === 1 ? start : 1, reached, signature }),
  );
  return new Matrix(rows, faults);
}

/** Executes all that is due, as slot: coordinator.number. */
function run(log: MatrixLog): readonly string[] {
  const done: string[] = [];
  for (let due = log.next(); due !== null; due = log.next()) {
    for (const { coordinator, number } of due.batches) done.push(`${due.seq}: ${coordinator}.${number}`);
    log.finish(due);
  }
  return done;
}

test("prime.md 5: each slot executes what it makes eligible, by coordinator and number", () => {
  const log = new MatrixLog(4);
  log.decided(2, matrix([2, 0, 0, 1]));
  expect(run(log)).toEqual([]);
  log.decided(1, matrix([1, 2, 0, 0]));
  expect(run(log)).toEqual(["1: 0.1", "1: 1.1", "1: 1.2", "2: 0.2", "2: 3.1"]);
  expect(log.executed).toEqual({ seq: 2, eligible: [2, 2, 0, 1] });
});

test("prime.md 5: an older matrix takes nothing back, and executes nothing twice", () => {
  const log = new MatrixLog(4);
  log.decided(1, matrix([3, 0, 0, 0]));
  log.decided(2, matrix([1, 0, 0, 0]));
  log.decided(3, matrix([4, 0, 0, 0]));
  expect(run(log)).toEqual(["1: 0.1", "1: 0.2", "1: 0.3", "3: 0.4"]);
});

test("prime.md 8: what lies before a coordinator's new start and has not executed never will", () => {
  const log = new MatrixLog(4);
  log.decided(1, matrix([0, 2, 0, 0]));
  log.decided(2, matrix([0, 5, 0, 0], 101));
  log.decided(3, matrix([0, 102, 0, 0], 101));
  expect(run(log)).toEqual(["1: 1.1", "1: 1.2", "3: 1.101", "3: 1.102"]);
});

test("prime.md 8: after a transfer the order goes on from the state that came", () => {
  const log = new MatrixLog(4);
  log.decided(1, matrix([1, 0, 0, 0]));
  log.decided(6, matrix([7, 0, 0, 0]));
  log.restart({ seq: 5, eligible: [5, 0, 0, 0] });
  expect(run(log)).toEqual(["6: 0.6", "6: 0.7"]);
});
