import { expect, test } from "vitest";
import { sendInPieces } from "./send-in-pieces.ts";

test.each([
  [100, [100]],
  [4_096, [4_096]],
  [50_000, [4_096, 8_192, 16_384, 16_384, 4_944]],
])("a frame of %i bytes travels in messages of %j", (length, lengths) => {
  const frame = Uint8Array.from({ length }, (_, index) => index % 251);
  const messages: Uint8Array[] = [];
  sendInPieces(frame, { send: (message) => void messages.push(message) }, { cork() {}, uncork() {} });
  expect(messages.map((message) => message.length)).toEqual(lengths);
  expect(Buffer.concat(messages).equals(frame)).toBe(true);
});
