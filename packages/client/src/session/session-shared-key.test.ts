import { RefusalCode } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { describe, expect, test } from "vitest";
import { RefusedError, SupersededError } from "../client-errors.ts";
import { CLAIM_COUNT } from "./requests/released/reservation.ts";
import type { Separation } from "./requests/request-signer.ts";

/** A connection with one call. All connections have the same key and the same clock. */
function calling(separation: Separation, operation = 1) {
  const stage = new SessionStage(3, separation);
  stage.begin();
  return { stage, ticket: stage.submit(operation) };
}

const sentBy = (stage: SessionStage): Request[] =>
  stage.takeRequests().flatMap(({ to, request }) => (to === 0 ? [request] : []));

function answer(stage: SessionStage, requests: readonly Request[]): void {
  for (const request of requests) stage.reply(0, stage.cluster.proven(request));
}

function refuse(stage: SessionStage, request: Request, code: RefusalCode): void {
  for (const replica of [0, 1]) {
    stage.takeSent();
    stage.reply(replica, stage.cluster.refusal(request, code));
  }
}

describe("in a client session", () => {
  const session = (byte: number): Separation => ({ session: new Uint8Array(16).fill(byte) });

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

describe("below feature level 5", () => {
  /** The claims of two such connections differ only in their last request. */
  const reserving = (last: number): Separation => ({
    randomBytes: (length) => new Uint8Array(length).fill(last, -1),
  });

  test("a call is signed only when all claims are answered, and later calls need no claims", () => {
    const { stage, ticket } = calling(reserving(1));
    const claims = sentBy(stage);
    expect(claims).toHaveLength(CLAIM_COUNT);
    answer(stage, claims.slice(0, -1));
    expect(sentBy(stage)).toEqual([]);
    answer(stage, claims.slice(-1));
    answer(stage, sentBy(stage));
    expect(stage.outcome(ticket)?.ok).toBe(true);
    stage.submit(2);
    expect(sentBy(stage).map(({ operations }) => operations)).toEqual([[Uint8Array.of(2)]]);
  });

  test("the proofs of another connection's claims reserve nothing, and a later range is claimed", () => {
    const theirs = sentBy(calling(reserving(2)).stage);
    const { stage, ticket } = calling(reserving(1));
    const last = sentBy(stage).at(-1) as Request;
    answer(stage, theirs);
    expect(stage.takeRequests()).toEqual([1, 2].map((to) => ({ to, request: last })));

    refuse(stage, last, RefusalCode.TimestampUsed);
    answer(stage, sentBy(stage));
    const call = stage.takeRequest();
    expect(call.timestamp).toBeGreaterThan(last.timestamp + 4096);
    answer(stage, [call]);
    expect(stage.outcome(ticket)?.ok).toBe(true);
  });

  test("a call whose reply another connection has displaced fails, and is not signed again", () => {
    const { stage, ticket } = calling(reserving(1));
    answer(stage, sentBy(stage));
    refuse(stage, stage.takeRequest(), RefusalCode.TimestampUsed);
    expect(stage.error(ticket)).toBeInstanceOf(SupersededError);
    expect(sentBy(stage)).toEqual([]);
  });

  test.each([
    ["a minute has passed", (stage: SessionStage) => stage.pass(60_000)],
    [
      "a replica reports a later timestamp",
      (stage: SessionStage) => [0, 1].map((id) => stage.notice(id, 1e6)),
    ],
  ])("the next call claims a new range when %s", (_, event) => {
    const { stage } = calling(reserving(1));
    for (const _step of ["claims", "call"]) answer(stage, sentBy(stage));
    event(stage);
    stage.submit(2);
    expect(sentBy(stage)).toHaveLength(CLAIM_COUNT);
  });

  test("a claim that the cluster refuses fails the waiting call with that refusal", () => {
    const { stage, ticket } = calling(reserving(1));
    refuse(stage, stage.takeRequest(), RefusalCode.TooManyClients);
    expect(stage.error(ticket)).toBeInstanceOf(RefusedError);
    expect(stage.error(ticket)).toMatchObject({ mayHaveExecuted: false });
  });
});
