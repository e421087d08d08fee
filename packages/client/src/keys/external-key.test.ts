import { sessionOf } from "@destiny/core/wire/clients/client-id";
import { assignStatement, requestStatement } from "@destiny/core/wire/statement";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { FakeReplica } from "@destiny/testkit/client/fake-replica";
import { ScriptedCluster } from "@destiny/testkit/client/scripted-cluster";
import { expect, onTestFinished, test, vi } from "vitest";
import type { ConnectOptions } from "../calls/connect-options.ts";
import { openClient } from "../calls/open-client.ts";
import { SigningError } from "../client-errors.ts";
import { ProofVerifier } from "../proof-verifier.ts";
import type { SigningKey } from "./signing-key.ts";

const { keyFromSeed, verify } = openEd25519();
const key = keyFromSeed(new Uint8Array(32).fill(1));
const { publicKey } = key;
const scripted = new ScriptedCluster(3);
const proofs = new ProofVerifier(scripted.scheme, scripted.preamble);

/** Connects to replicas that name replica 0 as the coordinator, and answer only validly signed requests. */
async function connectWith(signer: SigningKey, options: Partial<ConnectOptions> = {}) {
  const fakes = await Promise.all([0, 1, 2].map((id) => FakeReplica.listen(id)));
  const arrived: unknown[] = [];
  for (const fake of fakes) {
    onTestFinished(() => fake.close());
    fake.script = (message, send) => {
      if (message.type === "hello") send({ type: "welcome", replica: fake.id, coordinator: 0 });
      if (message.type !== "submit") return;
      const { digest, signature, soleOperation } = message.request;
      arrived.push(soleOperation?.[0]);
      if (verify({ publicKey, message: requestStatement(scripted.preamble, digest), signature }))
        send(scripted.proven(message.request));
    };
  }
  const cluster = scripted.description(fakes.map(({ address }) => address));
  const client = await openClient({
    cluster,
    proofs,
    signer,
    coordinator: 0,
    retryMillis: 8_000,
    ...options,
  });
  onTestFinished(() => client.close());
  return { client, fakes, arrived, submit: (byte: number) => client.submit(Uint8Array.of(byte)) };
}

/** A client that has had a reply, and whose further signatures wait for the test. */
async function connectAndHold(options?: Partial<ConnectOptions>) {
  const signer: SigningKey = { publicKey, sign: async (message) => key.sign(message) };
  const connected = await connectWith(signer, options);
  await connected.submit(0);
  const held: { give(): void; fail(error: Error): void }[] = [];
  signer.sign = (message) =>
    new Promise((resolve, fail) => held.push({ give: () => resolve(key.sign(message)), fail }));
  return { ...connected, held };
}

test("requests leave in the order of the calls, in whatever order their signatures come", async () => {
  const { submit, held, arrived } = await connectAndHold();
  const calls = [1, 2, 3].map(submit);
  expect(held).toHaveLength(3);
  for (const { give } of held.toReversed()) give();
  await Promise.all(calls);
  expect(arrived).toEqual([0, 1, 2, 3]);
});

test("a failed signature rejects its call and those behind it, which never leave, and no others", async () => {
  const log = vi.fn();
  const { submit, held, arrived } = await connectAndHold({ log });
  const calls = Promise.allSettled([1, 2, 3].map(submit));
  const cause = new Error("throttled");
  held[2]?.give();
  held[1]?.fail(cause);
  held[0]?.give();
  expect(await calls).toMatchObject([{ status: "fulfilled" }, { reason: { cause } }, { reason: { cause } }]);
  const next = submit(4);
  held[3]?.give();
  await next;
  expect(arrived).toEqual([0, 1, 4]);
  expect(log.mock.calls).toEqual([["the key's signing function has failed: throttled"]]);
});

test("a call whose time ends during its signature names the signing function", async () => {
  const { client, held } = await connectAndHold();
  await expect(client.submit(Uint8Array.of(1), { deadlineMillis: 100 })).rejects.toThrow(/signing function/);
  held[0]?.give();
});

test("a client leaves a silent coordinator with a signed assignment, and signs no message twice", async () => {
  const sign = vi.fn(async (message: Uint8Array) => key.sign(message));
  const { submit, fakes } = await connectWith({ publicKey, sign }, { retryMillis: 20 });
  const verdicts: boolean[] = [];
  for (const fake of fakes) {
    const { script } = fake;
    fake.script = (message, ...rest) => {
      if (message.type === "assign") {
        const { client, coordinator, nonce, signature } = message.assign;
        const statement = assignStatement(scripted.preamble, coordinator, nonce, sessionOf(client));
        verdicts.push(verify({ publicKey, message: statement, signature }));
      } else if (message.type === "hello" || verdicts.length > 1) script(message, ...rest);
    };
  }
  await submit(1);
  expect(new Set(verdicts)).toEqual(new Set([true]));
  expect(new Set(sign.mock.calls.map(String)).size).toBe(sign.mock.calls.length);
});

test.each<[string, SigningKey["sign"]]>([
  ["access denied", () => Promise.reject(new Error("access denied"))],
  ["no answer within 50 ms", () => new Promise(() => undefined)],
  ["another key", (message) => keyFromSeed(new Uint8Array(32)).sign(message)],
  ["it gave 71 bytes", () => new ArrayBuffer(71)],
  ["a value of type string", () => "c2ln" as never],
])("connecting fails with: %s", async (text, sign) => {
  const connecting = connectWith({ publicKey, sign }, { connectMillis: 50 });
  await expect(connecting).rejects.toThrow(SigningError);
  await expect(connecting).rejects.toThrow(text);
});

test("a public key in another encoding is refused", async () => {
  await expect(connectWith({ ...key, publicKey: new Uint8Array(44) })).rejects.toThrow(/32 raw bytes/);
});
