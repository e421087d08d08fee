import { expect, onTestFinished, test, vi } from "vitest";
import { drawPageKey } from "./page-key.ts";

test("a key is generated again if the browser fails by chance, and not for ever", async () => {
  const failure = new DOMException("failed", "OperationError");
  const generate = vi.spyOn(crypto.subtle, "generateKey").mockRejectedValueOnce(failure);
  onTestFinished(() => generate.mockRestore());
  expect((await drawPageKey()).id).toHaveLength(64);
  generate.mockRejectedValue(failure);
  await expect(drawPageKey()).rejects.toMatchObject({ code: "UNSUPPORTED", cause: failure });
});
