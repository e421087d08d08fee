import { once } from "node:events";
import { connect as connectTls } from "node:tls";
import { subjectOf } from "@destiny/core/wire/clients/read-messages";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { readStatement } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { FakeReplica } from "@destiny/testkit/client/fake-replica";
import {
  describeEpoch,
  EpochKeys,
  FIRST_KEYS,
  IDENTITY,
  PREAMBLE,
  REPORT,
  scriptedHandover,
  withoutEpochs,
} from "@destiny/testkit/client/scripted-epochs";
import { ScriptedMachine } from "@destiny/testkit/client/scripted-machine";
import { afterEach, expect, test, vi } from "vitest";
import type { Client } from "../calls/client.ts";
import type { ConnectOptions } from "../calls/connect-options.ts";
import { openClient } from "../calls/open-client.ts";
import { RemovedError } from "../client-errors.ts";
import { fetchEpochPage } from "../links/fetch-epochs.ts";
import { LinkPool } from "../links/link-pool.ts";
import { CertifiedReader } from "../reads/certified-reader.ts";
import { verifyReply } from "../verify-reply.ts";
import { EPOCH_PROTOCOL } from "./epoch-page.ts";
import { OldEngineError, OtherCertificateError } from "./errors.ts";

const second = new EpochKeys("second");
const OPERATION = Uint8Array.of(1, 2);
/** No retry of the session comes within a test. */
const PATIENT = { retryMillis: 600_000, retryMaxMillis: 600_000, coordinator: 0 };
const closing: { close(): Promise<void> }[] = [];

afterEach(async () => {
  for (const each of closing.splice(0).reverse()) await each.close();
});

function closed<T extends { close(): Promise<void> }>(each: T): T {
  closing.push(each);
  return each;
}

const eventually = (check: () => void): Promise<void> => vi.waitFor(check, { timeout: 60_000, interval: 5 });
const targetOf = (machine: ScriptedMachine) => ({ host: "127.0.0.1", port: machine.at(0).clientPort });
const answerBy = (keys: EpochKeys, seq: number) => (request: Request) => keys.proven(request, seq);

/** Four machines. The change replaces the first by the last, and the other two swap their positions. */
async function scene() {
  const listen = async () => closed(await ScriptedMachine.listen());
  const [leaver, a, b, joiner] = await Promise.all([listen(), listen(), listen(), listen()]);
  const first = withoutEpochs(describeEpoch(0, FIRST_KEYS, [leaver.at(0), a.at(1), b.at(2)]));
  const next = describeEpoch(1, second, [joiner.at(0), b.at(1), a.at(2)]);
  const handovers = [scriptedHandover({ next, slot: 100, certifiers: FIRST_KEYS })];
  const end = async (...machines: ScriptedMachine[]): Promise<void> => {
    for (const machine of machines) machine.handovers = handovers;
    await Promise.all(machines.map((machine) => machine.stop()));
  };
  const open = async (options: Partial<ConnectOptions> = {}): Promise<Client> =>
    closed(await openClient({ cluster: first, ...PATIENT, ...options }));
  return { leaver, a, b, joiner, first, next, end, open };
}

test("clients that share links carry their requests into the next epoch without any retry timer", async () => {
  const { leaver, a, b, joiner, first, end, open } = await scene();
  await leaver.serve(0);
  const onEpoch = vi.fn();
  const links = new LinkPool(first);
  const clients = [await open({ links, onEpoch }), await open({ links })];
  const replies = Promise.all(clients.map((client) => client.submit(OPERATION)));
  await eventually(() => expect(leaver.requests).toHaveLength(2));
  const sent = new Set(leaver.requests.map(({ digest }) => digest));
  await end(leaver, a, b);
  await eventually(() => expect(onEpoch).toHaveBeenCalled());
  await end(joiner);
  await joiner.serve(0, answerBy(second, 101));
  for (const reply of await replies) expect(await verifyReply(reply, first)).toBe(true);
  expect(new Set(joiner.requests.map(({ digest }) => digest))).toEqual(sent);
  expect(onEpoch.mock.calls).toMatchObject([[{ epoch: 1, slotsBefore: 100, configuration: 0 }]]);
});

test("a client whose key is removed fails its requests at once, and is served again after the key is added", async () => {
  const { leaver, a, b, joiner, next, end, open } = await scene();
  await leaver.serve(0);
  const client = await open({ deadlineMillis: 600_000 });
  const [sent, queued] = [1, 2].map(() => client.submit(OPERATION).catch((error: unknown) => error));
  await eventually(() => expect(leaver.requests).toHaveLength(1));
  await end(leaver, joiner, b);
  joiner.admits = false;
  b.admits = false;
  await Promise.all([joiner.serve(0), b.serve(1)]);
  expect(await sent).toBeInstanceOf(RemovedError);
  const refused = { name: "RefusedError", code: RefusalCode.NotAdmitted, mayHaveExecuted: false };
  expect(await queued).toMatchObject(refused);
  await expect(client.submit(OPERATION)).rejects.toMatchObject(refused);

  const third = describeEpoch(2, second, [joiner.at(0), b.at(1), a.at(2)]);
  joiner.handovers = [...b.handovers, scriptedHandover({ next: third, slot: 200, certifiers: second })];
  joiner.admits = true;
  await joiner.serve(0, answerBy(second, 201));
  await eventually(() => expect(client.cluster.epoch).toBe((next.epoch ?? 0) + 1));
  expect((await client.submit(OPERATION)).seq).toBe(201);
});

test("one replica that refuses a client's key fails no request", async () => {
  const { leaver, a, open } = await scene();
  leaver.admits = false;
  await Promise.all([leaver.serve(0), a.serve(1, answerBy(FIRST_KEYS, 7))]);
  const client = await open({ retryMillis: 20 });
  await eventually(() => expect(leaver.faults.length).toBeGreaterThan(1));
  expect((await client.submit(OPERATION)).seq).toBe(7);
});

test("a connected client gets the handover with the notice of the end, and need not ask for it", async () => {
  const { leaver, a, b, end, open } = await scene();
  await leaver.serve(0);
  const onEpoch = vi.fn();
  await open({ cluster: describeEpoch(0, FIRST_KEYS, [leaver.at(0), a.at(1), b.at(2)]), onEpoch });
  await end(leaver);
  await eventually(() => expect(onEpoch).toHaveBeenCalled());
  expect([leaver, a, b].map(({ questions }) => questions)).toEqual([0, 0, 0]);
});

test("a client that slept follows through the one address that answers, although another machine has taken it over", async () => {
  const { leaver, a, b, joiner, first, end, open } = await scene();
  await end(joiner);
  await joiner.serve(0, answerBy(second, 101));
  await Promise.all([leaver, a, b].map((machine) => machine.close()));
  const replicas = first.replicas.with(2, { ...b.at(2), clientPort: joiner.at(0).clientPort });
  const client = await open({ cluster: { ...first, replicas } });
  expect((await client.submit(OPERATION)).seq).toBe(101);
});

test("after following, a client takes no proof under retired keys for a new request", async () => {
  const { leaver, a, joiner, end, open } = await scene();
  await end(leaver, joiner, a);
  await joiner.serve(0, answerBy(FIRST_KEYS, 50));
  const client = await open();
  const settled = vi.fn();
  client.submit(OPERATION).then(settled, () => undefined);
  await eventually(() => expect(client.misbehaviour.get(0)).toBe(1));
  expect(settled).not.toHaveBeenCalled();
});

test("a machine that names a later epoch without a true handover moves no client, and the error tells why", async () => {
  const { leaver, next, open } = await scene();
  leaver.handovers = [scriptedHandover({ next, slot: 100, certifiers: second })];
  await leaver.serve(0);
  await expect(open({ connectMillis: 1_500 })).rejects.toThrow("have not certified epoch 1");
});

test("a replica that is still in the ended epoch gets no request until it has entered the next", async () => {
  const { joiner, next, end, open } = await scene();
  await joiner.serve(0, answerBy(second, 7));
  const client = await open({ cluster: { ...next, slotsBefore: 100 }, awaitReplicas: false });
  const reply = client.submit(OPERATION);
  await fetchEpochPage(targetOf(joiner), { after: 0, signal: AbortSignal.timeout(10_000) });
  await new Promise((resolve) => setTimeout(resolve, 100));
  await end(joiner);
  await joiner.serve(0, answerBy(second, 101));
  expect((await reply).seq).toBe(101);
});

test("a waiting read goes on in the next epoch, where only the new keys answer it", async () => {
  const { leaver, b, joiner, first, end } = await scene();
  await leaver.serve(0);
  const reader = closed(new CertifiedReader({ cluster: first, first: 0 }));
  const question = Uint8Array.of(1);
  const read = reader.read(1, question, { accepts: () => true });
  await eventually(() => expect(leaver.reads).toHaveLength(1));
  await end(leaver, b, joiner);
  await Promise.all([joiner.serve(0), b.serve(1)]);
  for (const [machine, keys, byte] of [
    [joiner, FIRST_KEYS, 1],
    [b, second, 2],
  ] as const) {
    await eventually(() => expect(machine.reads).not.toHaveLength(0));
    const answer = Uint8Array.of(byte);
    const certificate = keys.certify(
      readStatement(PREAMBLE, subjectOf(1, question, digestOf), digestOf(answer)),
    );
    machine.reads.at(-1)?.reply({ question, answer, certificate });
  }
  expect((await read).answer).toEqual(Uint8Array.of(2));
  expect(reader.cluster.epoch).toBe(1);
});

test("a machine without a replica serves its handovers in pages", async () => {
  const machine = closed(await ScriptedMachine.listen());
  machine.handovers = [0, 1, 2, 3].map((i) => new Uint8Array(140_000).fill(i));
  const options = { after: 1, fingerprint: machine.at(0).fingerprint, signal: AbortSignal.timeout(10_000) };
  expect((await fetchEpochPage(targetOf(machine), options)).handovers).toHaveLength(2);
  const { handovers, ...rest } = await fetchEpochPage(targetOf(machine), { ...options, after: 3 });
  expect(handovers.map(([byte]) => byte)).toEqual([3]);
  expect(rest).toEqual({ epoch: 4, identity: IDENTITY, report: REPORT });
  const other = { ...options, fingerprint: "00".repeat(32) };
  await expect(fetchEpochPage(targetOf(machine), other)).rejects.toThrow(OtherCertificateError);
});

test("a page with countless empty handovers is refused", async () => {
  const machine = closed(await ScriptedMachine.listen());
  machine.handovers = Array.from({ length: 5_000 }, () => new Uint8Array(0));
  const page = fetchEpochPage(targetOf(machine), { after: 0, signal: AbortSignal.timeout(10_000) });
  await expect(page).rejects.toThrow("no list of epochs");
});

test("a machine that does not know the protocol of epochs is recognised", async () => {
  const { clientHost: host, clientPort: port } = closed(await FakeReplica.listen(0)).address;
  const options = { after: 0, signal: AbortSignal.timeout(10_000) };
  await expect(fetchEpochPage({ host, port }, options)).rejects.toThrow(OldEngineError);
});

test("a connection that asks nothing, asks wrongly, or keeps its page beyond the budget is closed", async () => {
  const machine = closed(
    await ScriptedMachine.listen({ limits: { epochBytesMax: 1, handshakeTimeoutMillis: 1_000 } }),
  );
  const dial = async (...bytes: number[]) => {
    const options = { ALPNProtocols: [EPOCH_PROTOCOL], rejectUnauthorized: false, allowHalfOpen: true };
    const socket = connectTls({ ...targetOf(machine), ...options }).on("error", () => undefined);
    closed({ close: async () => void socket.destroy() });
    await once(socket, "secureConnect");
    socket.write(Uint8Array.from(bytes));
  };
  await Promise.all([dial(), dial(9, 0, 0, 0), dial(4, 0, 0, 0, 0, 0, 0, 0), dial(4, 0, 0, 0, 0, 0, 0, 0)]);
  await eventually(() => expect(machine.faults.toSorted()).toEqual(["deadline", "malformed", "slow-reader"]));
});
