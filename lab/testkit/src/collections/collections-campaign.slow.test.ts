import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { testSeeds } from "../test-scope.ts";
import { StockRun } from "./stock-run.ts";

const LEVELS = [OLDEST_FEATURE_LEVEL, NEWEST_FEATURE_LEVEL];
const RUNS = testSeeds([3, 2]).flatMap((seed) =>
  LEVELS.map((level) => ({ name: seed % 2 === 1 ? "destiny" : "dqpbft", level, seed })),
);

test.for(RUNS)(
  "collections agree with their model: $name, level $level, seed $seed",
  ({ name, level, seed }) => {
    const seen = new StockRun(present(loadedProtocol(name), "a protocol"), level, seed).play();
    for (const [event, count] of Object.entries(seen)) expect(count, event).toBeGreaterThan(0);
  },
);
