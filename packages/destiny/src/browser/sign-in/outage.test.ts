import { ConnectError, OldClusterError } from "@destiny/client/client-errors";
import { expect, test } from "vitest";
import { toDestinyError } from "../../errors.ts";
import { errorForUser } from "./outage.ts";

test("an outage is one sentence for the user, and the developer gets its details", () => {
  const warnings: string[] = [];
  const outage = toDestinyError(new ConnectError("replica 0: refused; replica 1: refused"));
  expect(errorForUser(outage, (text) => warnings.push(text))).toMatchObject({
    code: "UNREACHABLE",
    message: "The service cannot be reached at the moment. This page keeps trying.",
    cause: outage,
  });
  expect(warnings).toEqual([expect.stringContaining("replica 1: refused")]);
});

test("an error that waiting does not mend keeps its message", () => {
  const error = toDestinyError(new OldClusterError());
  expect(errorForUser(error)).toBe(error);
});
