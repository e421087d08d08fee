import { expect, test } from "vitest";
import { checkParameters, defaultParameters, newClusterParameters, type Parameters } from "./parameters.ts";

test.each([1, 3, 4, 5, 7])("a new cluster of %i gets the long period, and checkpoints by work", (n) => {
  const parameters = newClusterParameters(n, { pipeline: 8 });

  checkParameters(parameters);
  expect(parameters).toMatchObject({ checkpointPeriod: 256, checkpointBytes: 33_554_432, pipeline: 8 });
});

test.each<[string, number, Partial<Parameters>]>([
  ["more than seven replicas", 8, {}],
  ["a chosen period", 3, { checkpointPeriod: 16 }],
  ["a chosen window, which the long period need not fit", 3, { orderWindow: 128 }],
  ["a chosen window of the D-instances", 3, { disseminationWindow: 32 }],
])("a new cluster with %s gets the short period, and no parameter of work", (_, n, chosen) => {
  expect(newClusterParameters(n, chosen)).toStrictEqual(
    defaultParameters(n, { ...chosen, quotaBytes: 2 ** 36 }),
  );
});

test("a new cluster has a quota, unless it chooses none or the level before", () => {
  const choices = [{}, { quotaBytes: 5 }, { quotaBytes: undefined }, { featureLevel: 9 }];
  const quotas = choices.map((chosen) => new Map(Object.entries(newClusterParameters(4, chosen))));
  expect(quotas.map((each) => each.has("quotaBytes") && each.get("quotaBytes"))).toEqual([
    2 ** 36,
    5,
    false,
    false,
  ]);
});
