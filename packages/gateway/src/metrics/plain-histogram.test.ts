import { Histogram, Registry } from "@prometheus-io/client";
import { expect, test } from "vitest";
import { registerHistogram } from "./plain-histogram.ts";

test.each([{}, { method: "GET", status: 200 }])(
  "the text equals that of the library, with labels %o",
  async (labels) => {
    const ours = new Registry();
    const theirs = new Registry();
    const common = { name: "some_seconds", help: "Some time", labelNames: Object.keys(labels) };
    const buckets = registerHistogram(ours, { ...common, bounds: [0.5, 1, 4] })(labels);
    const reference = new Histogram({ ...common, buckets: [0.5, 1, 4], registers: [theirs] });
    for (const value of [0, 0.5, 0.75, 1, 4, 4.25, 100]) {
      buckets.add(value);
      reference.observe(labels, value);
    }
    expect(await ours.metrics()).toBe(await theirs.metrics());
  },
);
