import { findProtocol } from "@destiny/core/catalogue";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { expect, test } from "vitest";
import { IS_FULL_RUN } from "../test-scope.ts";
import { StockRun } from "./stock-run.ts";

const LEVELS = IS_FULL_RUN ? [5, 6, NEWEST_FEATURE_LEVEL] : [6, NEWEST_FEATURE_LEVEL];
const RUNS = Array.from({ length: IS_FULL_RUN ? 20 : 2 }, (_, index) =>
  LEVELS.map((level) => ({ name: index % 2 === 0 ? "destiny" : "dqpbft", level, seed: index + 1 })),
).flat();

test.for(RUNS)(
  "collections agree with their model: $name, level $level, seed $seed",
  { timeout: 180_000 },
  ({ name, level, seed }) => {
    const seen = new StockRun(present(findProtocol(name), "a protocol"), level, seed).play();
    for (const [event, count] of Object.entries(seen)) expect(count, event).toBeGreaterThan(0);
  },
);
