import { expect, test } from "vitest";
import { forTerminal } from "./user-text.ts";

test("a terminal gets text unchanged, and a description of an unprintable value", () => {
  expect(forTerminal(Buffer.from("grüße\n\tund mehr"))).toBe("grüße\n\tund mehr\n");
  expect(forTerminal(Buffer.from(""))).toBe("\n");
  for (const bytes of [Uint8Array.of(0x89, 0x50, 0xff), Buffer.from("\u001b[2J"), Buffer.from("a\0b")]) {
    expect(forTerminal(bytes)).toMatch(new RegExp(`^${bytes.length} bytes that are not text: .*> FILE\n$`));
  }
});
