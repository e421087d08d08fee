import { makeSurvey } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { rulesWarnings } from "./rules-warnings.ts";

test("an upgrade warns of the default rules, unless f + 1 members report that the version names rules", async () => {
  const survey = await makeSurvey();
  const { parameters } = survey.current;
  const current = { ...survey.current, parameters: { ...parameters, serviceLevel: 5 } };
  const next = { ...survey.current, service: { name: "s", version: "2" } };
  const warningsFor = (...reports: string[][]) =>
    rulesWarnings(
      { ...survey, current, programs: reports.map((namingRules) => ({ services: [], namingRules })) },
      next,
    );
  const warning = [expect.stringContaining('gets the default rules in place of "0.5"')];
  expect(warningsFor()).toEqual(warning);
  expect(warningsFor(["2"], ["1"], [])).toEqual(warning);
  expect(warningsFor(["2"], ["2"], [])).toEqual([]);
});
