import type { Genesis } from "@destiny/node/genesis/genesis";
import { makeSurvey } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { readChangeFile, writeChangeFile } from "../change-file.ts";
import { draftNext } from "../draft.ts";
import { propose } from "../plan.ts";
import type { Survey } from "../survey.ts";
import { checkKeptOpen, OPEN_NAMES, type OpenName, openAtRaise } from "./open-settings.ts";

const closed = await makeSurvey({
  protocol: "dqpbft",
  replicas: 4,
  admission: [],
  history: { readers: "auditors" },
  parameters: { featureLevel: 9, quotaBytes: 2 ** 30 },
});
const { quotaBytes: _, ...unlimited } = closed.current.parameters;

function surveyOf(
  changes: Partial<Genesis>,
  ports: (boolean | undefined)[] = [false, false, false, false],
): Survey {
  const current = { ...closed.current, identity: closed.cluster, ...changes };
  return { ...closed, current, epochs: [current], keylessPorts: new Map(ports.entries()) };
}

const raiseOf = (survey: Survey, keepOpen?: OpenName[]) =>
  propose(survey, draftNext(survey, { type: "upgrade" }), { keepOpen });

const OPEN: Record<OpenName, Survey> = {
  anyone: surveyOf({ admission: { type: "anyone" } }),
  history: surveyOf({ history: undefined }),
  http: surveyOf({}, [false, true, false, false]),
  quota: surveyOf({ parameters: unlimited }),
  protocol: surveyOf({ protocol: "destiny" }),
  founding: surveyOf({ founding: { acme: 100 } }),
};

test.each(OPEN_NAMES)("a raise waits for a decision about %s, which its change file carries", (name) => {
  const survey = OPEN[name];
  const others = OPEN_NAMES.filter((each) => each !== name);
  expect(() => checkKeptOpen(survey, raiseOf(survey, others))).toThrow(new RegExp(`--keep-open ${name}$`));

  const file = `${survey.clientFile}.change`;
  writeChangeFile(file, raiseOf(survey, [name]));
  checkKeptOpen(survey, readChangeFile(file));
});

test("a closed cluster is raised without an option, and other changes of an open one need none", () => {
  expect(openAtRaise(surveyOf({}), raiseOf(surveyOf({})))).toEqual([]);
  const next = draftNext(OPEN.anyone, { type: "quota", quota: {} });
  expect(openAtRaise(OPEN.anyone, { next })).toEqual([]);
  const current = draftNext(OPEN.anyone, { type: "upgrade" });
  expect(openAtRaise({ current }, { next: current })).toEqual([]);
});

test("the port of a replica that does not answer, or does not say, is not taken as closed", () => {
  const survey = surveyOf({}, [false, undefined, false]);
  expect(openAtRaise(survey, raiseOf(survey))).toMatchObject([
    { name: "http", text: "nothing is known of the HTTP port of replicas 1, 3" },
  ]);
});
