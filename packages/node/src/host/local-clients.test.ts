import type { ConnectOptions } from "@destiny/client/calls/connect-options";
import { openClient } from "@destiny/client/calls/open-client";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { encodeOutcome, RefusalCode } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { expect, onTestFinished, test, vi } from "vitest";
import { LocalClients } from "./local-clients.ts";

const CLUSTER: ClusterDescription = {
  cluster: "a".repeat(32),
  configuration: 0,
  replicas: [0, 1, 2].map((id) => ({
    id,
    clientHost: "127.0.0.1",
    clientPort: id + 1,
    fingerprint: `${id}`,
  })),
  faults: FaultModel.hybrid(3),
  replyScheme: { kind: "plain" },
  pipeline: 8,
  featureLevel: NEWEST_FEATURE_LEVEL,
};
const OPERATION = Uint8Array.of(0, 7);

/** A real client in the process of replica 0, whose execution the test plays. No connection can be opened. */
async function bed(isTrusted: boolean) {
  const local = new LocalClients();
  const dialled = new Set<number>();
  const options: ConnectOptions = {
    cluster: CLUSTER,
    coordinator: 0,
    awaitReplicas: false,
    pool: {
      openSocket: ({ port }) => {
        dialled.add(port - 1);
        return Promise.reject(new Error("unreachable"));
      },
    },
  };
  const client = await openClient(options, ({ id }, epoch, user) =>
    id === 0 ? local.open({ epoch, id }, user, isTrusted) : null,
  );
  onTestFinished(() => client.close());
  const requests: Request[] = [];
  const notices = { of: (id: string) => ({ client: id, latest: 0, assigns: true }) };
  const replica = { notices, admissionControl: { forget: vi.fn() }, coordinatorOf: () => 0 };
  const driver = {
    submit: (request: Request) => requests.push(request),
    reassign: () => undefined,
    inquire: () => undefined,
  };
  const next = (): Promise<Request> =>
    vi.waitFor(() => present(requests.shift(), "a request"), { interval: 1, timeout: 60_000 });
  const execute = ({ client, timestamp, digest }: Request): boolean => {
    const results = [encodeOutcome({ ok: true, result: Uint8Array.of(1) })];
    return local.send({ type: "plain", client, timestamp, digest, seq: 5, entry: 0, results });
  };
  const serve = (epoch = 0) => local.serve({ epoch, id: 0, replica, driver });
  return {
    local,
    client,
    dialled,
    requests,
    next,
    execute,
    serve,
    admissionControl: replica.admissionControl,
  };
}

test("a trusted replica's execution answers a request, which needs no connection and no verification", async () => {
  const { local, client, dialled, next, execute, serve } = await bed(true);
  serve();
  const reply = client.submit(OPERATION);
  const request = await next();
  expect(request).toMatchObject({ valid: true, operations: [OPERATION] });
  execute(request);
  expect(await reply).toMatchObject({ seq: 5, proof: null, outcomes: [{ ok: true }] });
  expect([local.trusts(request.client), dialled.has(0)]).toEqual([true, false]);
});

test("admission control forgets a client that closes", async () => {
  const { client, next, execute, serve, admissionControl } = await bed(true);
  serve();
  const reply = client.submit(OPERATION);
  const request = await next();
  execute(request);
  await reply;
  await client.close();
  expect(admissionControl.forget.mock.calls).toEqual([[request.client]]);
});

test("without trust, the reply of the client's own replica does not suffice", async () => {
  const { local, client, next, execute, serve } = await bed(false);
  serve();
  const reply = client.submit(OPERATION, { deadlineMillis: 100 });
  const request = await next();
  expect(execute(request)).toBe(true);
  await expect(reply).rejects.toMatchObject({ name: "DeadlineError", sent: true });
  expect(local.trusts(request.client)).toBe(false);
});

test("a trusted replica's refusal alone does not end a request", async () => {
  const { local, client, next, execute, serve } = await bed(true);
  serve();
  const reply = client.submit(OPERATION);
  const request = await next();
  const { timestamp } = request;
  local.send({
    type: "refusal",
    client: request.client,
    timestamp,
    code: RefusalCode.NotAdmitted,
    coordinator: 0,
  });
  execute(request);
  expect((await reply).seq).toBe(5);
});

test("a link serves only its epoch, and a request in flight is sent again when the replica is back", async () => {
  const { client, requests, next, execute, serve } = await bed(true);
  const stop = serve();
  const reply = client.submit(OPERATION);
  const request = await next();
  stop();
  const stopLater = serve(1);
  await new Promise((resolve) => setTimeout(resolve, 10));
  expect([execute(request), requests]).toEqual([false, []]);
  stopLater();
  serve();
  expect((await next()).digest).toBe(request.digest);
  execute(request);
  expect((await reply).seq).toBe(5);
});
