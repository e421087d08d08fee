import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { PassThrough } from "node:stream";
import { encodeTransferRequest } from "@destiny/client/attachments/transfer-messages";
import { expect, onTestFinished, test, vi } from "vitest";
import { allowSlowBody } from "./attachments/slow-bodies.ts";
import { json } from "./http/answer.ts";
import { readBody } from "./http/read-body.ts";
import { HttpGateway } from "./http-gateway.ts";
import { RelayedTransfers } from "./relay/relayed-transfers.ts";

test("an upload outlasts the time limit of other requests", async () => {
  const allowed = vi.fn(allowSlowBody);
  const gateway = await HttpGateway.open({
    listen: { host: "127.0.0.1", port: 0 },
    setting: "--listen",
    origins: [],
    hostNames: [],
    answered: vi.fn(),
    unexpected: vi.fn(),
    limits: { connectionsMax: 4, commandsMax: 4, requestTimeoutMillis: 500 },
    answer: async (given) => {
      if (given.url === "/upload") allowed(given, 9);
      return json((await readBody(given, 9)).length);
    },
  });
  onTestFinished(() => gateway.close());
  const begin = (path: string) => {
    const sent = request({ host: "127.0.0.1", port: gateway.port, path, method: "POST", agent: false });
    sent.write("a");
    return { sent, status: once(sent, "response").then(([response]) => response.resume().statusCode) };
  };
  const upload = begin("/upload");
  await expect.poll(() => allowed.mock.calls).toHaveLength(1);
  expect(await begin("/other").status).toBe(408);
  upload.sent.end();
  expect(await upload.status).toBe(200);
});

test.each([1_000, 9_000_000])("an upload that trickles or has no end loses its connection (%i)", (bytes) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const socket = Object.assign(new PassThrough(), { bytesRead: 0 });
  allowSlowBody({ socket, complete: false, once: vi.fn() } as unknown as IncomingMessage, 1_000_000);
  for (const arrived of [300_000, bytes]) {
    expect(socket.destroyed).toBe(false);
    socket.bytesRead += arrived;
    vi.advanceTimersByTime(30_000);
  }
  expect(socket.destroyed).toBe(true);
});

test("the pages of an address have a share of the relayed bytes, which ends with their connections", async () => {
  const relay = new RelayedTransfers((_, __, signal) => once(signal, "abort").then(() => Promise.reject()));
  const ticket = {
    kind: "get",
    id: "i".repeat(32),
    key: "k".repeat(32),
    signature: new Uint8Array(64),
  } as const;
  const get = encodeTransferRequest({ ...ticket, first: 0, count: 4, onward: [], bytes: new Uint8Array(0) });
  const statusOf = (bytes: Uint8Array) =>
    relay.pass(0, bytes, new PassThrough().destroy(), "127.0.0.1").catch(({ status }) => status);
  expect((await Promise.all(Array(65).fill(get).map(statusOf))).slice(-2)).toEqual([502, 503]);
  expect([await statusOf(get), await statusOf(get.subarray(9))]).toEqual([502, 400]);
});
