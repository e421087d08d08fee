import { parseRecording, recordingLines } from "@destiny/simulator/recording/read-recording";
import { expect, test } from "vitest";
import { recordPlan } from "./record-plan.ts";
import { planOf, playPlan, subjectOf } from "./subject.ts";

const WANTED = { from: undefined, to: Number.POSITIVE_INFINITY, limit: 100_000, command: "test" };
const SUBJECT = subjectOf({ protocol: "destiny", n: 3, slow: 0, intruder: true });
const DRAWN = planOf(SUBJECT, 1);
const ATTACK = DRAWN.decisions.find((decision) => decision.kind === "intruder")?.at ?? 0;
/** The intruder, and only what comes after it. */
const PLAN = { ...DRAWN, decisions: DRAWN.decisions.filter((each) => "at" in each && each.at >= ATTACK) };

test("a disagreement names both executions, and the conflicting proposals and decisions behind them", () => {
  const { header, events } = parseRecording(
    [...recordingLines(recordPlan(SUBJECT, PLAN, WANTED))].join("\n"),
  );
  expect(header).toMatchObject({
    traceHash: playPlan(SUBJECT, PLAN).traceHash,
    violation: { oracle: "S1 agreement" },
  });
  const causes = header.violation?.causes.flatMap(({ event }) => events[event] ?? []) ?? [];
  const marks = (kind: string) =>
    causes.flatMap((each) => (each.type === "mark" && each.kind === kind ? [each] : []));
  const executed = marks("execution");
  expect(new Set(executed.map(({ fields }) => fields["digest"])).size).toBe(2);
  expect(executed.map(({ party }) => header.parties[party ?? 0]?.isByzantine)).toEqual([false, false]);
  expect(marks("decision").map(({ party }) => party)).toEqual(executed.map(({ party }) => party));
  const proposals = causes.filter((each) => each.type === "message");
  expect(new Set(proposals.map(({ instance, slot }) => `${instance}/${slot}`)).size).toBe(1);
  expect(new Set(proposals.map(({ fields }) => fields["value.digest"])).size).toBe(2);
  expect(causes[0]).toBe(proposals[0]);
});

test("if the run has more events than the limit, the window ends with the violation", () => {
  const { header } = recordPlan(SUBJECT, PLAN, { ...WANTED, limit: 900 });
  expect(header).toMatchObject({ isCut: false, violation: { at: header.to, step: expect.any(Number) } });
  expect(header.from).toBeGreaterThan(0);
});
