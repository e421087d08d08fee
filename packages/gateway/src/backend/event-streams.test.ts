import { EventEmitter } from "node:events";
import type { IncomingMessage } from "node:http";
import { expect, test } from "vitest";
import { EventStreams } from "./event-streams.ts";

function requestFrom(remoteAddress: string): IncomingMessage {
  return { socket: Object.assign(new EventEmitter(), { remoteAddress }) } as unknown as IncomingMessage;
}

test("one address cannot take the streams of other addresses", () => {
  const streams = new EventStreams({ unexpected: () => undefined, streamsMax: 4 });
  for (let count = 0; count < 4; count += 1) streams.reserve(requestFrom("192.0.2.1"));
  expect(() => streams.reserve(requestFrom("192.0.2.1"))).toThrow("its share");
  expect(streams.reserve(requestFrom("192.0.2.2")).signal.aborted).toBe(false);
});
