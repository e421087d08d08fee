import { expect, test } from "vitest";
import { first, second } from "../../../../tests/support/services/limited-service.ts";
import { testService } from "../testing.ts";

test("testService applies the limit to accesses, and an upgrade's check applies it to each entry", async () => {
  const tested = testService(first);
  const client = tested.client("ann");
  await client.read(100);
  await expect(client.read(2_000)).rejects.toThrow(/limit of 1000 units/);
  for (const value of [1, 100_000]) await client.put(value);
  await expect(async () => tested.upgrade(second)).rejects.toThrow(/"100000".*limit of 1000 units/);
});
