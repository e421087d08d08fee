import { SessionStage } from "@destiny/testkit/client/session-stage";
import { describe, expect, test } from "vitest";

/** A connection with one call. All connections have the same key and the same clock. */
function calling(session: Uint8Array, operation = 1) {
  const stage = new SessionStage(3, { session });
  stage.begin();
  return { stage, ticket: stage.submit(operation) };
}

describe("in a client session", () => {
  const session = (byte: number): Uint8Array => new Uint8Array(16).fill(byte);

  test.each([
    ["an equal request of another session", 2, 1],
    ["another request of a copy of this session", 1, 2],
  ])("the proof of %s does not answer a call, even with its fields rewritten", (_, byte, operation) => {
    const other = calling(session(byte), operation).stage.takeRequest();
    const { stage, ticket } = calling(session(1));
    const own = stage.takeRequest();
    expect(other.timestamp).toBe(own.timestamp);

    for (const replica of [0, 1]) stage.reply(replica, stage.cluster.plain(other));
    stage.reply(0, stage.cluster.proven(other));
    stage.reply(1, { ...stage.cluster.proven(other), client: own.client, digest: own.digest });
    expect(stage.outcome(ticket)).toBeUndefined();
    stage.reply(2, stage.cluster.proven(own));
    expect(stage.outcome(ticket)).toMatchObject({ ok: true, reply: { client: own.identity } });
  });
});
