import { once } from "node:events";
import { connect } from "node:tls";
import { decodeEpochNotice } from "@destiny/client/epochs/epoch-notice";
import { CLIENT_PROTOCOL } from "@destiny/client/links/client-protocols";
import { bindingOf } from "@destiny/client/links/open-tls";
import { ClientTable } from "@destiny/core/replica/state/clients/client-table";
import { UserRunner } from "@destiny/core/replica/state/users/user-runner";
import { UserTable } from "@destiny/core/replica/state/users/user-table";
import type { Entries } from "@destiny/core/state-tree/entries";
import { USER_PREFIX } from "@destiny/core/wire/clients/client-id";
import { decodeNotice } from "@destiny/core/wire/clients/client-link";
import { decodeReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { encodeSignedHello, statementOfHello } from "@destiny/core/wire/clients/signed-hello";
import {
  type CertificateContent,
  statementOfCertificate,
  statementOfConsent,
} from "@destiny/core/wire/clients/user-certificate";
import { encodeUserOperation } from "@destiny/core/wire/clients/user-operations";
import { userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { encodeFrame, FrameParser } from "@destiny/core/wire/frame-parser";
import { fromDigest, toDigest } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { REGISTRAR_LIMITS } from "@destiny/gateway/registration/timed-registrar";
import { CLUSTER, FIRST_EPOCH } from "@destiny/testkit/client/numbered-clients";
import { until } from "@destiny/testkit/node/mesh-test-bed";
import { expect, onTestFinished, test, vi } from "vitest";
import { createReplicaCertificate } from "../identity/certificates.ts";
import { ClientServer } from "../transport/clients/client-server.ts";
import { HELLOS_PER_TURN } from "../transport/clients/hello-queue.ts";
import { Registrar } from "./registrar.ts";

const { fingerprint, ...pems } = await createReplicaCertificate({ replica: 0, cluster: "test", hosts: [] });
const keyOf = (name: string) => openEd25519().keyFromSeed(Buffer.from(name.padStart(32)));
const idOf = (name: string): string => toDigest(keyOf(name).publicKey);
const HOUR = 3_600_000;

function certify(device: string, changes: Partial<CertificateContent> = {}) {
  const { organisation = "acme" } = changes;
  const content = {
    cluster: CLUSTER,
    issuer: idOf(organisation),
    key: idOf(device),
    organisation,
    user: device,
    roles: ["clerk"],
    issuedAt: Date.now() - HOUR,
    expiresAt: Date.now() + HOUR,
    ...changes,
  };
  const certificate = { ...content, signature: keyOf(organisation).sign(statementOfCertificate(content)) };
  const registration = { certificate, consent: keyOf(device).sign(statementOfConsent(content)) };
  return { device, client: content.key + USER_PREFIX.padEnd(16, "s"), registration };
}

function entriesInMemory(): Entries {
  const map = new Map<string, Uint8Array>();
  return {
    get: (key) => map.get(String(key)),
    put: (key, value) => map.size === map.set(String(key), value).size,
    delete: (key) => map.delete(String(key)),
    entries: () => [],
  };
}

/** A registrar whose submissions execute when the test calls them, at an agreed time that is an hour old. */
function createRegistrar(coordinates = true) {
  const issuers = {
    cluster: CLUSTER,
    keys: new Map(["acme", "globex"].map((name) => [name, idOf(name)])),
    verify: (key: string, message: Uint8Array, signature: Uint8Array) =>
      openEd25519().verify({ publicKey: fromDigest(key), message, signature }),
  };
  const options = {
    clientPolicy: { type: "list" as const, clients: new Set<string>(), issuers },
    hash: digestOf,
    clients: new ClientTable(3, 8),
    now: () => Date.now() - HOUR,
    isWaiting: () => false,
    onChange: () => undefined,
  };
  const users = new UserTable(options);
  users.open(entriesInMemory());
  const userRunner = new UserRunner(users, options);
  const run = (bytes: Uint8Array) =>
    userRunner.run(bytes, { key: idOf("acme"), time: options.now(), work: { units: 0 } });
  const submitted: (() => void)[] = [];
  const registrar = new Registrar({
    users,
    userRunner,
    coordinates: () => coordinates,
    submit: (bytes) => new Promise((resolve) => submitted.push(() => resolve(run(bytes) ?? undefined))),
  });
  onTestFinished(() => registrar.close());
  const execute = (operation: Parameters<typeof encodeUserOperation>[0]) =>
    run(encodeUserOperation(operation));
  const register = ({ client, registration }: ReturnType<typeof certify>) =>
    registrar.register(client, registration);
  return { registrar, submitted, execute, register };
}

async function dial(users: Registrar) {
  const server = await ClientServer.open({
    ...pems,
    replica: 0,
    cluster: CLUSTER,
    listen: { host: "127.0.0.1", port: 0 },
    epochs: FIRST_EPOCH,
    users,
    coordinatorOf: () => 0,
    admits: () => false,
    onAssign() {},
    onSubmit: () => true,
    report() {},
    noticeFor: (client) => ({ client, latest: 0, assigns: true }),
  });
  onTestFinished(() => server.close());
  const socket = connect({
    host: "127.0.0.1",
    port: server.port,
    rejectUnauthorized: false,
    ALPNProtocols: [CLIENT_PROTOCOL],
  });
  const answers: unknown[] = [];
  const parser = new FrameParser(1 << 16, (frame) => {
    if (decodeNotice(frame) !== null || decodeEpochNotice(frame) !== null) return;
    const message = decodeReplicaMessage(frame);
    answers.push(message.type === "refusal" ? userRefusalIn(message) : message.type);
  });
  socket.on("data", (chunk: Buffer) => parser.push(Uint8Array.from(chunk)));
  await once(socket, "secureConnect");
  const greet = (
    { device, client, registration }: ReturnType<typeof certify>,
    hasCertificate = true,
  ): void => {
    const hello = { cluster: CLUSTER, client, registration: hasCertificate ? registration : undefined };
    const signature = keyOf(device).sign(
      statementOfHello(hello, { fingerprint, binding: bindingOf(socket) }),
    );
    socket.write(encodeFrame(encodeSignedHello({ ...hello, signature })));
  };
  return { socket, answers, greet };
}

function useFakeTimers(): void {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
}

test("hellos are answered in their order, and a shared connection ends with its last valid key", async () => {
  const { registrar, submitted, execute } = createRegistrar();
  const { socket, answers, greet } = await dial(registrar);
  for (const each of [certify("ann"), certify("bob", { expiresAt: 1 }), certify("cat")]) greet(each);
  await until(() => submitted.length === 2);
  for (const run of submitted.reverse()) run();
  await until(() => answers.length === 3);
  expect(answers.splice(0)).toEqual(["welcome", "expired", "welcome"]);

  execute({ type: "revoke", organisation: "acme", user: "ann" });
  await until(() => answers.length === 1);
  greet(certify("cat"), false);
  await until(() => answers.length === 2);
  execute({ type: "replace", organisation: "acme", key: idOf("next"), keepsUsers: false });
  await until(() => socket.closed);
  expect(answers).toEqual(["revoked", "not-registered", "replaced-issuer"]);
});

test("a registered key is refused with a changed role, another key's certificate, or after its expiry here", () => {
  const { execute, register } = createRegistrar();
  const ann = certify("ann");
  const late = certify("bob", { expiresAt: Date.now() - 1 });
  for (const { registration } of [ann, late])
    expect(execute({ type: "register", registration })?.ok).toBe(true);
  const certificate = { ...ann.registration.certificate, roles: ["manager"] };
  const hellos = [
    ann,
    { ...ann, registration: { ...ann.registration, certificate } },
    { ...ann, client: late.client },
    late,
  ];
  expect(hellos.map(register)).toEqual([null, "bad-signature", "other-key", "expired"]);
});

test("a replica submits a certificate only if the client's coordinator has not, and stops waiting in time", async () => {
  useFakeTimers();
  const { submitted, execute, register } = createRegistrar(false);
  const ann = certify("ann");
  const bob = certify("bob");
  const verdicts = [ann, ann, bob, bob].map(register);
  execute({ type: "register", registration: ann.registration });
  await vi.advanceTimersByTimeAsync(REGISTRAR_LIMITS.waitMillis);
  expect(await Promise.all(verdicts)).toEqual([null, null, "busy", "busy"]);
  expect(submitted).toHaveLength(1);
});

test("a hello that is repeated while a busy cluster has its certificate submits nothing more", async () => {
  useFakeTimers();
  const { submitted, register } = createRegistrar();
  const ann = certify("ann");
  const first = register(ann);
  await vi.advanceTimersByTimeAsync(REGISTRAR_LIMITS.waitMillis);
  const second = register(ann);
  await vi.advanceTimersByTimeAsync(1);
  expect(submitted).toHaveLength(1);
  submitted[0]?.();
  await vi.advanceTimersByTimeAsync(1);
  expect([await first, await second]).toEqual(["busy", null]);
});

test("one user's or organisation's certificates leave room for those of others, until they have executed", async () => {
  useFakeTimers();
  const { submitted, register } = createRegistrar();
  const { userMax, organisationMax, submittedMax, waitMillis } = REGISTRAR_LIMITS;
  const isTaken = (device: string, changes = {}): boolean =>
    register(certify(device, changes)) instanceof Promise;
  const countTaken = (length: number, prefix: string, changes = {}): number =>
    Array.from({ length }, (_, index) => isTaken(prefix + index, changes)).filter(Boolean).length;
  expect(countTaken(userMax + 1, "tab", { user: "ann" })).toBe(userMax);
  expect(countTaken(organisationMax, "user")).toBe(organisationMax - userMax);
  expect([isTaken("bob"), isTaken("gus", { organisation: "globex" })]).toEqual([false, true]);
  await vi.advanceTimersByTimeAsync(1);
  expect(submitted).toHaveLength(submittedMax + 1);
  submitted[userMax]?.();
  await vi.advanceTimersByTimeAsync(waitMillis);
  expect(submitted).toHaveLength(submittedMax + 2);

  // The hellos have stopped waiting. Submitted certificates still count, and the others are dropped.
  expect(isTaken("phone", { user: "ann" })).toBe(false);
  submitted[0]?.();
  await vi.advanceTimersByTimeAsync(1);
  expect(submitted).toHaveLength(submittedMax + 2);
  expect(isTaken("phone", { user: "ann" })).toBe(true);
});

test("many hellos on one connection are verified over several turns, and answered in their order", async () => {
  const { registrar, execute } = createRegistrar();
  const { socket, answers, greet } = await dial(registrar);
  const ann = certify("ann");
  const bob = certify("bob", { expiresAt: 1 });
  execute({ type: "register", registration: ann.registration });
  const hellos = Array.from({ length: 4 * HELLOS_PER_TURN }, (_, index) => (index % 3 === 0 ? ann : bob));
  const checks = vi.spyOn(registrar, "register").mock.calls;
  socket.cork();
  for (const each of hellos) greet(each);
  socket.uncork();
  while (checks.length === 0) await new Promise(setImmediate);
  expect(checks.length).toBeLessThanOrEqual(1 + 2 * HELLOS_PER_TURN);
  await until(() => answers.length === hellos.length);
  expect(answers).toEqual(hellos.map((each) => (each === ann ? "welcome" : "expired")));
});
