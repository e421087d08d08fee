import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { StandardSchema } from "@destiny/core/service/values/standard-schema";
import { Convertible, pagesOf } from "@destiny/core/service/versions/convertible";
import { expect, test } from "vitest";
import { DataCheck, SLICE_MILLIS } from "./data-check.ts";

/** Takes a whole slice for each entry. */
const slow: StandardSchema<unknown> = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate(value) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, SLICE_MILLIS + 1);
      return value === 0 ? { issues: [{ message: "is zero" }] } : { value };
    },
  },
};

const running = defineService({
  name: "stock",
  collections: { items: collection<number>() },
  initial({ items }) {
    for (const key of "abc") items.set(key, 1);
  },
  commands: { setFirst: ({ items }, count: number) => items.set("a", count) },
});
const next = defineService({ name: "stock", collections: { items: collection(slow) }, commands: {} });

test("a start with an edited schema reports an unfit entry", () => {
  const before = running.create();
  const after = next.create();
  const errors = [] as unknown[];
  before.apply(running.command("setFirst", 0));
  after.state.load(pagesOf(before.state));
  after.state.background?.checkIndexes?.({
    countOf: Number,
    rebuilds: false,
    onUnfit: (error) => errors.push(error),
  });
  expect(String(errors)).toContain('"a" of items does not fit');
});

test("a check runs in slices, sees a write to an entry that it has passed, and goes on after the repair", () => {
  const service = running.create();
  const check = new DataCheck();
  const change = { running, next, trial: new Convertible(service, [running]).trial, scheduled: undefined };
  expect([check.resume(change), check.progress]).toEqual([null, expect.stringContaining("% of 3")]);
  service.apply(running.command("setFirst", 0));
  while (check.progress !== null) check.advance();
  expect(check.resume(change)).toBe('the entry "a" of items does not fit its schema: is zero');
  service.apply(running.command("setFirst", 2));
  expect(check.complete(change)).toBeNull();
});
