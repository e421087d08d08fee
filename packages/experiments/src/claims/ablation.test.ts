import { fileURLToPath } from "node:url";
import { fakeResult } from "@destiny/testkit/experiments/fake-result";
import { expect, test } from "vitest";
import { paperScenario } from "../experiments/scenarios.ts";
import { PAPER } from "../experiments/specifications/common.ts";
import type { PointRecord } from "../records/record.ts";
import type { Scenario } from "../run/scenario.ts";
import { type Ablation, ablationCourses } from "./ablation.ts";
import { readReasons } from "./claim.ts";
import { Evidence } from "./evidence.ts";
import { evidenceFrom } from "./from-folder.ts";
import { reasonText } from "./page.ts";
import { judgeClaims } from "./verdict.ts";

const ABLATION: Ablation = {
  change: "combining is free",
  measures: [""],
  runs: [{ figure: "fig8", protocol: "destiny", replicas: 301, set: { scale: { combine: 0 } } }],
};

function recordOf(scenario: Scenario): PointRecord {
  const outcome = fakeResult(scenario, ({ scale }) => (scale === undefined ? 100_000 : 130_000));
  return { experiment: "test", commit: "", sources: "", outcome };
}

test("an ablation measures a claim with changed runs, and leaves its verdict as it is", () => {
  const choice = {
    replicas: 301,
    seed: 1,
    batch: 200,
    payloadBytes: 512,
    load: 60,
    warmUp: 2e6,
    duration: 3e6,
  };
  const fig8 = ["destiny", "dqsbft"].map((protocol) =>
    recordOf(paperScenario(PAPER, { ...choice, protocol })),
  );
  const judged = (ablations: PointRecord[]): string[] =>
    judgeClaims(
      new Evidence({ fig8, ablations }),
      Object.fromEntries([["S5", { text: "Why.", ablations: [ABLATION] }]]),
    )
      .filter(({ id }) => id === "S5")
      .flatMap((result) => [result.verdict, reasonText(result)]);
  const wanted = ablationCourses(ABLATION.runs, new Evidence({ fig8 })).flatMap((course) =>
    course.next(() => undefined),
  );
  expect(judged([])).toEqual(["fail", "Why."]);
  expect(judged(wanted.map(recordOf))).toEqual(["fail", "Why. If combining is free: 1.3 (in range)."]);
  expect(ablationCourses(ABLATION.runs, new Evidence({}))).toEqual([]);
});

test("the repository's records lack no run; exactly the claims that fail have reasons, each with an ablation", () => {
  const { evidence } = evidenceFrom(fileURLToPath(new URL("../../../../experiments", import.meta.url)));
  const [verdicts, reasons] = [judgeClaims(evidence), readReasons()];
  expect(verdicts.flatMap(({ missing }) => missing)).toEqual([]);
  const failing = verdicts.filter(({ verdict }) => verdict === "fail");
  expect(failing.map(({ id }) => id).sort()).toEqual(Object.keys(reasons).sort());
  for (const { id, ablated } of failing) {
    expect(ablated, id).not.toEqual([]);
    expect(
      ablated.map(({ label }) => label),
      id,
    ).toEqual((reasons[id]?.ablations ?? []).flatMap(({ measures }) => measures));
  }
});
