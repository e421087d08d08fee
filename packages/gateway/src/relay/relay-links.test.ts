import type { LinkUser } from "@destiny/client/links/link-user";
import { encodeNotice } from "@destiny/core/wire/clients/client-link";
import { encodeClientMessage, encodeReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { encodeReadReply } from "@destiny/core/wire/clients/client-reads";
import {
  encodeBroken,
  encodeRelayed,
  HANG_UP,
  SIGNS_HELLOS,
  TAKES_REPORTS,
  TAKES_TIMES,
} from "@destiny/core/wire/clients/relayed";
import { encodeChallenge, encodeSignedHello } from "@destiny/core/wire/clients/signed-hello";
import { DecodeError } from "@destiny/core/wire/reader";
import { expect, test, vi } from "vitest";
import { RelayLinks } from "./relay-links.ts";

const cluster = "a".repeat(32);
const client = "c".repeat(32);
const binding = "b".repeat(32);
const hello = encodeClientMessage({ type: "hello", cluster, client });
const signedBy = (key: string) => encodeSignedHello({ cluster, client: key, signature: new Uint8Array(64) });
const notice = {
  client,
  latest: 0,
  assigns: true,
  queue: { wait: 0, batchBytes: 0, isProgressing: false },
};

const newOwner = () => ({
  write: vi.fn(),
  resized: vi.fn(),
  reached: vi.fn(),
  proved: vi.fn(),
  end: vi.fn(),
});

/** A relay whose page has asked for a link to replica 0. */
function scene() {
  const users: LinkUser[] = [];
  const link = { up: true, send: vi.fn(), close: vi.fn() };
  const owner = newOwner();
  const open = (replica: number, user: LinkUser) => (replica === 0 && users.push(user) > 0 ? link : null);
  const links = new RelayLinks({ open }, { client, hello }, owner);
  const send = (replica: number, message: Uint8Array = new Uint8Array(0)) =>
    links.forward({ replica, message });
  for (const replica of [TAKES_REPORTS, SIGNS_HELLOS, 0]) send(replica);
  const { events, signHello } = users[0]!;
  const greet = (answer: Uint8Array) => {
    const signed = signHello?.({ fingerprint: "", binding });
    send(0, encodeChallenge(binding, answer));
    return signed;
  };
  return { links, link, owner, events, send, greet };
}

test("a key is proved by the welcome of its signed hello, and a refusal reaches the page", async () => {
  const { owner, events, greet } = scene();
  expect(await greet(signedBy(client))).toEqual(signedBy(client));
  events.down(0, new Error("expired"));
  expect(owner.write).toHaveBeenLastCalledWith(
    encodeRelayed({ replica: 0, message: encodeBroken("expired") }),
  );
  events.up(0, 0, 0);
  await greet(signedBy(client));
  expect(owner.proved).not.toHaveBeenCalled();
  events.up(0, 0, 0);
  expect(owner.proved).toHaveBeenCalledWith({ key: client });
});

test("a page cannot answer a challenge with an unsigned hello, or with that of another key", () => {
  for (const answer of [hello, signedBy("d".repeat(32))])
    expect(() => scene().greet(answer)).toThrow(DecodeError);
});

test("a page frees a link by hanging up, but not at any rate", () => {
  const { link, owner, send } = scene();
  send(HANG_UP, new Uint8Array(2));
  expect([link.close.mock.calls, owner.resized.mock.calls, owner.end.mock.calls]).toEqual([
    [[]],
    [[1], [0]],
    [],
  ]);
  for (let round = 0; round < 100; round += 1) {
    send(0);
    send(HANG_UP, new Uint8Array(2));
  }
  expect(owner.end).toHaveBeenCalled();
});

test("a page gets reports of the queue", () => {
  const { owner, events } = scene();
  events.notice(0, notice);
  expect(owner.write).toHaveBeenLastCalledWith(encodeRelayed({ replica: 0, message: encodeNotice(notice) }));
});

test("only a page that has asked for the times of its calls gets them", () => {
  const { owner, events, send } = scene();
  const times = { admission: 1, order: 2, execution: 3, run: 3, longRuns: undefined };
  const reply = { type: "plain", client, timestamp: 7, seq: 1, entry: 0, results: [], times } as const;
  const read = { client, id: 1, outcome: { question: hello, answer: hello, certificate: hello, times } };
  for (const takesTimes of [false, true]) {
    if (takesTimes) send(TAKES_TIMES);
    events.message(0, reply);
    events.read?.(0, read);
    const messages = [encodeReplicaMessage(reply, takesTimes), encodeReadReply(read, takesTimes)];
    expect(owner.write.mock.calls.slice(-2)).toEqual(
      messages.map((message) => [encodeRelayed({ replica: 0, message })]),
    );
  }
});

test("a page that does not ask for reports gets no link, and is told the oldest accepted version", () => {
  const open = vi.fn();
  const owner = newOwner();
  new RelayLinks({ open }, { client, hello }, owner).forward({ replica: 0, message: new Uint8Array(0) });
  expect([open.mock.calls, owner.end.mock.calls]).toEqual([[], [[expect.stringContaining("is 0.9.0")]]]);
});

test("a link's attempts count as failed until one reaches the replica, and a further link ranks behind it", async () => {
  const { links, owner, greet } = scene();
  expect([0, 0, 1].map((replica) => links.beginAttempt(replica))).toEqual([
    { rank: 0, hasFailed: false },
    { rank: 0, hasFailed: true },
    { rank: 1, hasFailed: false },
  ]);
  await greet(signedBy(client));
  expect([owner.reached.mock.calls, links.beginAttempt(0).hasFailed]).toEqual([[[0]], false]);
});
