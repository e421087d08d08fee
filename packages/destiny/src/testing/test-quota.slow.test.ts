import { expect, test } from "vitest";
import { z } from "zod";
import { command, defineService } from "../index.ts";
import { testService } from "../testing.ts";

const archive = defineService({
  name: "archive",
  initial: () => ({ notes: [] as string[] }),
  commands: {
    add: command(z.number(), ({ notes }, length) => notes.push("x".repeat(length))),
    drop: ({ notes }) => void notes.pop(),
  },
});

test("a plain state refuses one caller's growth at 60 MiB, as in a cluster, and still shrinks", async () => {
  const service = testService(archive).client("ann");
  for (let count = 0; count < 60; count += 1) await service.add(1_048_000);

  await expect(async () => await service.add(1_048_000)).rejects.toMatchObject({
    code: "QUOTA_EXCEEDED",
    message: expect.stringContaining("move the state into collections"),
  });
  await service.drop();
  expect(await service.add(1_048_000)).toBe(60);
});
