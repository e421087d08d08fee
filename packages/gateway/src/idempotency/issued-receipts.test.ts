import { expect, test } from "vitest";
import { IssuedReceipts, RECEIPT_BYTES_MAX } from "./issued-receipts.ts";

test("a receipt is given again only for the same execution, and the oldest is dropped at the limit", () => {
  const receipts = new IssuedReceipts();
  const issue = (key: string, position: string, body: string) =>
    receipts.firstOf({ key, digest: "d" }, { status: 200, headers: { "Destiny-Token": position }, body })
      .body;
  expect([issue("a", "1", "A"), issue("a", "1", "B")]).toEqual(["A", "A"]);
  expect([issue("b", "1", "C"), issue("a", "2", "D")]).toEqual(["C", "D"]);
  issue("large", "3", "x".repeat(RECEIPT_BYTES_MAX - 2));
  expect([issue("b", "1", "E"), issue("a", "1", "F")]).toEqual(["C", "F"]);
});
