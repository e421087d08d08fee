import { constants } from "node:os";
import { expect, test } from "vitest";
import { openingError } from "../store/file/opening-errors.ts";
import { isDiskFailure } from "./disk-failure.ts";

test.each([
  ["ENOSPC", true],
  ["EDQUOT", true],
  ["EIO", true],
  [constants.errno.ENOSPC, true],
  ["EACCES", false],
  ["EROFS", false],
])("advice about the error %s is a failure of the disk: %s", (code, expected) => {
  expect(isDiskFailure(openingError("data.mdb", Object.assign(new Error("failed"), { code })))).toBe(
    expected,
  );
});
