import { expect, test } from "vitest";
import { HandshakeQueue } from "./handshake-queue.ts";

test("a queue begins 32 handshakes, and another when one has ended", () => {
  const queue = new HandshakeQueue();
  let begun = 0;
  const [leave] = Array.from({ length: 40 }, () =>
    queue.enter(() => {
      begun += 1;
    }),
  );
  expect(begun).toBe(32);
  leave?.();
  expect(begun).toBe(33);
});
