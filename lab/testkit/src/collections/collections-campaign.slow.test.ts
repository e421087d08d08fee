import { findProtocol } from "@destiny/core/catalogue";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { expect, test } from "vitest";
import { testSeeds } from "../test-scope.ts";
import { StockRun } from "./stock-run.ts";

const SETUPS = [
  ...[5, 6, 7, NEWEST_FEATURE_LEVEL].map((level) => ({ level, rules: undefined })),
  { level: NEWEST_FEATURE_LEVEL, rules: "0.7" as const },
];
const RUNS = testSeeds([3, 2]).flatMap((seed) =>
  SETUPS.map((setup) => ({ name: seed % 2 === 1 ? "destiny" : "dqpbft", ...setup, seed })),
);

test.for(RUNS)(
  "collections agree with their model: $name, level $level, rules $rules, seed $seed",
  ({ name, level, rules, seed }) => {
    const seen = new StockRun(present(findProtocol(name), "a protocol"), level, seed, rules).play();
    for (const [event, count] of Object.entries(seen)) expect(count, event).toBeGreaterThan(0);
  },
);
