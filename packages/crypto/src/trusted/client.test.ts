import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { encodeFrame } from "@destiny/core/wire/frame-parser";
import { Counter } from "@destiny/core/wire/statement";
import { Lane, type ServedSigner } from "@destiny/signer/connection/lane";
import { encodeHello } from "@destiny/signer/connection/protocol";
import { SignerUnavailable, type SubsystemDescription } from "@destiny/signer/connection/subsystem";
import type { CertifyOutcome, CertifyRequest } from "@destiny/signer/counters/request";
import { afterEach, beforeEach, expect, test } from "vitest";
import { SignerConnection } from "./client.ts";

const description: SubsystemDescription = {
  tier: "T2",
  preamble: { cluster: "c".repeat(32), configuration: 0 },
  replica: 0,
  bootEpoch: 1,
  instances: 1,
  identityKey: new Uint8Array(32),
  shareProof: new Uint8Array(0),
  shareKey: new Uint8Array(96),
};
let server: Server;
let accepted: Socket[];
let batches: number[];
let hold: Promise<void>;

beforeEach(async () => {
  accepted = [];
  batches = [];
  hold = Promise.resolve();
  server = createServer((socket) => {
    accepted.push(socket.on("error", () => {}));
    new Lane(socket, signer, { hasServed: false, log: () => {} });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
});

afterEach(() => void server.close());

/** Answers each request with its own message, so that order shows. */
async function echo(requests: readonly CertifyRequest[]): Promise<readonly CertifyOutcome[]> {
  batches.push(requests.length);
  await hold;
  return requests.map(({ message }) => ({ ok: true, certificate: message.slice(0, 64) }));
}

/** A signer that keeps nothing. */
const signer: ServedSigner = {
  advance: async () => false,
  description,
  certify: echo,
  keep: async () => {},
  recall: () => [],
  attest: () => ({ description, signature: new Uint8Array(64) }),
};

function dial(): Socket {
  return connect((server.address() as AddressInfo).port, "127.0.0.1");
}

function connectSigner(): Promise<SignerConnection> {
  return SignerConnection.greet(dial(), AbortSignal.timeout(10_000), "the signer");
}

function ask(text: string): CertifyRequest {
  const message = new TextEncoder().encode(text);
  return { kind: "independent", instance: 0, counter: Counter.Order, value: { view: 0, seq: 1 }, message };
}

function textOf(outcome: CertifyOutcome | undefined): string | undefined {
  return outcome?.ok ? new TextDecoder().decode(outcome.certificate) : outcome?.refusal;
}

test("calls of one tick share a frame, and each gets its own answers, with attestations between", async () => {
  const client = await connectSigner();
  expect(client.description).toEqual(description);
  const [first, second] = await Promise.all([
    client.certify([ask("a"), ask("b")]),
    client.certify([{ ...ask("x"), instance: 9 }, ask("c")]),
  ]);
  expect(first.map(textOf)).toEqual(["a", "b"]);
  expect(second.map(textOf)).toEqual(["unknownInstance", "c"]);
  expect(batches).toEqual([3]);

  const later = client.certify([ask("d")]);
  const attested = client.attest(Uint8Array.of(1));
  expect((await later).map(textOf)).toEqual(["d"]);
  expect((await attested).description).toEqual(description);
  expect(await client.certify([])).toEqual([]);
  await client.close();
});

test("a call that no frame can hold is spread over several, and many calls are answered in order", async () => {
  const client = await connectSigner();
  const large = Array.from({ length: 9 }, (_, i) => ask(`${i}`.padEnd(40_000, ".")));
  const outcomes = await client.certify(large);
  expect(outcomes.map((outcome) => textOf(outcome)?.[0])).toEqual([..."012345678"]);
  expect(batches).toEqual([3, 3, 3]);

  const calls = Array.from({ length: 2000 }, (_, i) => client.certify([ask(`${i}`)]));
  const texts = (await Promise.all(calls)).map(([outcome]) => textOf(outcome));
  expect(texts).toEqual(calls.map((_, i) => `${i}`));
  await client.close();
});

test("a client that breaks the protocol is disconnected, and the server goes on", async () => {
  for (const bytes of [
    Uint8Array.of(0, 0, 0, 0),
    Uint8Array.of(255, 255, 255, 255),
    encodeFrame(encodeHello({ description, hasServed: false })),
  ]) {
    const socket = dial();
    socket.on("error", () => {}).resume();
    socket.write(bytes);
    await new Promise((resolve) => socket.once("close", resolve));
  }
  const client = await connectSigner();
  await client.close();
});

test("when the signer disconnects, pending and later requests are rejected", async () => {
  const client = await connectSigner();
  hold = new Promise(() => {});
  const pending = [client.certify([ask("a")]), client.certify([ask("b")])];
  const attested = client.attest(Uint8Array.of(1));
  const rejected = Promise.all(
    [...pending, attested].map((call) => expect(call).rejects.toThrow(SignerUnavailable)),
  );
  for (const socket of accepted) socket.destroy();
  await rejected;
  await expect(client.certify([ask("c")])).rejects.toThrow(SignerUnavailable);
});
