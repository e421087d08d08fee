import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { createServer, type TLSSocket, type TlsOptions } from "node:tls";
import { encodeFrame } from "@destiny/core/wire/frame-parser";
import { openMemorySigner } from "@destiny/signer/attested/memory-signer";
import { encodeHello } from "@destiny/signer/connection/protocol";
import { drawTlsIdentity, fingerprintOfCertificate } from "@destiny/signer/connection/tls-identity";
import { SignerTlsServer } from "@destiny/signer/connection/tls-server";
import { NODE_CRYPTOGRAPHY as cryptography } from "@destiny/signer/cryptography";
import { boundKey, drawExternalKeys } from "@destiny/signer/external-keys";
import { expect, onTestFinished, test, vi } from "vitest";
import { connectExternalSigner, type ExternalSignerOptions } from "./external-client.ts";

const ANY_PORT = { host: "127.0.0.1", port: 0 };
const host = drawTlsIdentity();
const hostCertificate = fingerprintOfCertificate(new X509Certificate(host.cert));
const { secrets, tls, card } = drawExternalKeys(
  { tier: "T3", address: ANY_PORT, scheme: "list" },
  cryptography,
);
const key = boundKey(secrets, { cluster: "01".repeat(32), hostCertificate, replica: 0, instances: 4 });
const signer = openMemorySigner(key, { cryptography, onFailure() {} });
const HELLO = encodeFrame(encodeHello({ description: signer.description, hasServed: false }));

function connect(address: typeof ANY_PORT, more: Partial<ExternalSignerOptions> = {}) {
  return connectExternalSigner({
    address,
    fingerprint: card.certificate,
    keyPem: host.key,
    certPem: host.cert,
    ...more,
  });
}

async function startSigner(): Promise<SignerTlsServer> {
  let hosts = 0;
  const quiet = { log() {}, onFailure() {}, markServed: () => ++hosts > 1 };
  const server = await SignerTlsServer.listen({ signer, tls, listen: ANY_PORT, hostCertificate, ...quiet });
  onTestFinished(() => server.close());
  return server;
}

/** A TLS server that answers nothing but what `greet` writes. */
async function startMock(options: TlsOptions, greet: (socket: TLSSocket) => void): Promise<typeof ANY_PORT> {
  const server = createServer(options, (socket) => greet(socket.on("error", () => {}).resume()));
  onTestFinished(() => void server.close());
  await once(server.listen(ANY_PORT), "listening");
  return { ...ANY_PORT, port: (server.address() as AddressInfo).port };
}

test("a host learns whether the signer has served, and that a newer connection has replaced its own", async () => {
  const { address } = await startSigner();
  const first = await connect(address);
  const second = await connect(address);
  expect([first.hasServed, second.hasServed]).toEqual([false, true]);
  expect((await first.lost).message).toContain(`the external signer at 127.0.0.1:${address.port}`);
  await second.close();
  expect(await Promise.race([second.lost, sleep(20, "not lost")])).toBe("not lost");
});

test("a server with a foreign certificate is refused, and gets no byte", async () => {
  let bytes = 0;
  const address = await startMock(drawTlsIdentity(), (socket) => {
    socket.on("data", (chunk: Buffer) => (bytes += chunk.length)).write(HELLO);
  });
  await expect(connect(address)).rejects.toThrow("has another certificate than the signer's card");
  await sleep(20);
  expect(bytes).toBe(0);
});

test("TLS 1.2 is refused", async () => {
  const address = await startMock({ ...tls, maxVersion: "TLSv1.2" }, (socket) => socket.write(HELLO));
  await expect(connect(address)).rejects.toThrow("cannot be reached over TLS 1.3");
});

test("a foreign host and a signer that does not run are told apart", async () => {
  const server = await startSigner();
  const { address } = server;
  const other = drawTlsIdentity();
  await expect(connect(address, { keyPem: other.key, certPem: other.cert })).rejects.toThrow(
    "not bound to this host",
  );
  await server.close();
  await expect(connect(address)).rejects.toThrow("refuses connections");
});

test("a signal ends the wait for the hello", async () => {
  const stop = new AbortController();
  const address = await startMock(tls, () => stop.abort());
  // The deadline for the hello never comes, so only the signal can end the wait.
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  await expect(connect(address, { signal: stop.signal })).rejects.toThrow("has not answered");
});

test.each(["idle", "waiting"])("a silent signer is given up by a host that is %s", async (state) => {
  const address = await startMock(tls, (socket) => socket.write(HELLO));
  const connection = await connect(address, { answerMillis: 50 });
  if (state === "waiting") await expect(connection.recall()).rejects.toThrow("has not answered for 0.05 s");
  expect((await connection.lost).message).toContain("has not answered for 0.05 s");
});

test("a signer that answers is kept for longer than the limit", async () => {
  const { address } = await startSigner();
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  const connection = await connect(address, { answerMillis: 300 });
  for (let millis = 0; millis < 900; millis += 100) {
    vi.advanceTimersByTime(100);
    // Answers come in order, so the probe has its answer by then.
    await connection.recall();
  }
  expect(await Promise.race([connection.lost, "not lost"])).toBe("not lost");
});
