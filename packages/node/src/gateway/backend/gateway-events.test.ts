import type { Client } from "@destiny/client/calls/client";
import type { ReadOptions } from "@destiny/client/reads/certified-reader";
import { encodeEventQuestion, encodeLogFacts } from "@destiny/core/replica/events/event-questions";
import { expect, test } from "vitest";
import { gatewayEvents } from "./gateway-events.ts";

test.each([0, 1, 2])("replica %i cannot pass an old event off as the newest", async (liar) => {
  // Correct replicas certify the facts for every number that their logs have reached.
  const read = async (_topic: number, _request: Uint8Array, { first = liar }: ReadOptions) => ({
    question: encodeEventQuestion({ type: "facts", last: first === liar ? 3 : 70 }),
    answer: encodeLogFacts({ service: "shop", isPublic: true }),
  });
  const client = { cluster: { replicas: [{ id: 0 }, { id: 1 }, { id: 2 }] }, reader: { read } };
  expect(await gatewayEvents(client as unknown as Client, "c".repeat(32)).newest(1_000)).toBe(70);
});
