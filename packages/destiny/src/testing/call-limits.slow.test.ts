import { expect, test } from "vitest";
import { first, second } from "../../../../tests/support/services/limited-service.ts";
import { loopingJob } from "../../../../tests/support/services/looping-job.ts";
import { testService } from "../testing.ts";

test("testService applies the limit to accesses, and an upgrade's check applies it to each entry", async () => {
  const tested = testService(first);
  const client = tested.client("ann");
  await client.read(100);
  await expect(client.read(2_000)).rejects.toThrow(/limit of 1000 units/);
  for (const value of [1, 100_000]) await client.put(value);
  await expect(async () => tested.upgrade(second)).rejects.toThrow(/"100000".*limit of 1000 units/);
});

test("the limit applies to each entry of a job, and not to all together", async () => {
  const tested = testService(loopingJob);
  const client = tested.client("ann");
  const ends = [9_000, 9_000, 9_000, 1e12, 9_000, 9_000, 9_000, 9_000];
  for (const end of ends) await client.put(end);
  await client.start();
  tested.runSteps();
  expect([...tested.state.numbers.entries()].map(([, { counted }]) => counted)).toEqual(
    ends.map((end) => end < 1e12),
  );
  expect(tested.failures).toMatchObject([
    { argument: { key: 3 }, error: expect.stringMatching(/limit of 2000 units/) },
  ]);
});
