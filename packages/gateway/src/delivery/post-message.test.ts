import { once } from "node:events";
import { createServer, type IncomingHttpHeaders, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { Webhook } from "standardwebhooks";
import { expect, onTestFinished, test } from "vitest";
import { postMessage } from "./post-message.ts";

const secretOf = (byte: number): string => `whsec_${Buffer.alloc(32, byte).toString("base64")}`;
const MESSAGE = {
  organisation: "Müller AG",
  channel: "erp",
  number: 7,
  id: "\x01".repeat(32),
  sentAt: 0,
  version: "2",
  answerCommand: "booked",
  body: Buffer.from('{"text":"ä"}'),
};

/** Posts a message to a receiver that responds so. */
async function postTo(
  respond: (response: ServerResponse) => void,
  { timeoutMillis = 60_000, ...changes }: { timeoutMillis?: number; answerCommand?: undefined } = {},
) {
  const requests: { headers: IncomingHttpHeaders; body: string }[] = [];
  const server = createServer(async (request, response) => {
    requests.push({ headers: request.headers, body: await text(request).catch(() => "") });
    respond(response);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/book`;
  const receiver = { url, secrets: [secretOf(1), secretOf(2)], timeoutMillis };
  const posted = await postMessage(receiver, { ...MESSAGE, ...changes }, new AbortController().signal);
  return { requests, ...posted };
}

test("a request verifies under each secret, and has the message's id as its idempotency key", async () => {
  const { requests, ...posted } = await postTo((response) => response.end('{"voucher":1}'));
  expect(posted).toEqual({ outcome: "delivered", answer: new TextEncoder().encode('{"voucher":1}') });
  const { body = "", headers = {} } = requests[0] ?? {};
  const verify = (byte: number) =>
    new Webhook(secretOf(byte)).verify(body, headers as Record<string, string>);
  expect([verify(1), verify(2)]).toEqual([{ text: "ä" }, { text: "ä" }]);
  expect(() => verify(3)).toThrow("No matching signature");
  expect(headers).toMatchObject({
    "webhook-id": `msg_${"01".repeat(32)}`,
    "idempotency-key": `msg_${"01".repeat(32)}`,
    "destiny-organisation": "M%C3%BCller%20AG",
    "destiny-number": "7",
  });
});

test("a redirect is not followed", async () => {
  const posted = await postTo((response) => response.writeHead(307, { location: "/elsewhere" }).end());
  expect(posted).toMatchObject({ outcome: "refused", cause: expect.stringContaining("307"), requests: [{}] });
});

test.each([
  [422, "refused"],
  [500, "refused"],
  [429, "unavailable"],
  [503, "unavailable"],
  [204, "delivered"],
])("the status %d counts as %s", async (status, outcome) => {
  expect(await postTo((response) => response.writeHead(status).end())).toMatchObject({ outcome });
});

test.each([
  ["OK", "is not JSON"],
  ['{"__proto__":1}', "has a member __proto__"],
  ['{"voucher":12345678901234567891}', "would be rounded"],
])("the answer %s is refused, unless the channel takes none", async (body, cause) => {
  const respond = (response: ServerResponse) => response.end(body);
  expect(await postTo(respond)).toMatchObject({ outcome: "refused", cause: expect.stringContaining(cause) });
  expect(await postTo(respond, { answerCommand: undefined })).toMatchObject({ outcome: "delivered" });
});

test("an answer may begin with a byte order mark", async () => {
  const posted = await postTo((response) => response.end('\ufeff"v"'));
  expect(posted.outcome === "delivered" && Buffer.from(posted.answer ?? []).toString()).toBe('"v"');
});

test("a long answer is refused before its end", async () => {
  const posted = await postTo((response) => response.write(" ".repeat(16_385)));
  expect(posted).toMatchObject({ outcome: "refused", cause: "its answer has more than 16384 bytes" });
});

test("a receiver that hangs, before or in its answer, or that hangs up, is unavailable", async () => {
  for (const respond of [() => undefined, (response: ServerResponse) => response.write("{")])
    expect(await postTo(respond, { timeoutMillis: 50 })).toMatchObject({
      outcome: "unavailable",
      cause: "it has not answered within 0.05 s",
    });
  expect(await postTo((response) => response.destroy())).toMatchObject({ outcome: "unavailable" });
});
