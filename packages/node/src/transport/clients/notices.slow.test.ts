import { createSecureContext } from "node:tls";
import { Line } from "@destiny/client/links/line";
import { ReplicaLink } from "@destiny/client/links/replica-link";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import { encodeClientMessage, type ReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { AssignRequest } from "@destiny/core/wire/peers/messages";
import { CLUSTER, FIRST_EPOCH, numberedClient } from "@destiny/testkit/client/numbered-clients";
import { Cable, until } from "@destiny/testkit/node/mesh-test-bed";
import { afterEach, beforeEach, expect, test } from "vitest";
import { createReplicaCertificate } from "../../identity/certificates.ts";
import { ClientServer } from "./client-server.ts";
import type { ClientFault } from "./options.ts";

const ALICE = numberedClient(1).client;
const certificate = await createReplicaCertificate({ replica: 1, cluster: "test", hosts: [] });
const usual: Notice = { client: ALICE, latest: 2 ** 47, assigns: true };

let notice: Notice;
let server: ClientServer;
let cable: Cable;
let link: ReplicaLink;
let faults: ClientFault[];
let told: (string | Notice | ReplicaMessage)[];

beforeEach(async () => {
  notice = usual;
  faults = [];
  told = [];
  server = await ClientServer.open({
    replica: 1,
    cluster: CLUSTER,
    listen: { host: "127.0.0.1", port: 0 },
    certPem: certificate.certPem,
    keyPem: certificate.keyPem,
    epochs: FIRST_EPOCH,
    limits: { silentSweepsMax: 2 },
    coordinatorOf: () => 2,
    noticeFor: () => notice,
    admits: () => true,
    onSubmit: () => true,
    onAssign: () => undefined,
    report: (fault) => void faults.push(fault),
  });
  cable = await new Cable(server.port).open();
  const { fingerprint } = certificate;
  const address = { id: 1, clientHost: "127.0.0.1", clientPort: cable.port, fingerprint };
  link = new ReplicaLink({ address, context: createSecureContext(), line: new Line(), heartbeatMillis: 100 });
  link.attach({
    ...numberedClient(1),
    events: {
      up: () => void told.push("up"),
      down: (_, reason) => void told.push(reason.message),
      message: (_, message) => void told.push(message),
      notice: (_, what) => void told.push(what),
    },
  });
  await until(() => told.length === 2);
});

afterEach(async () => {
  link.detach(ALICE);
  cable.close();
  await server.close();
});

test("a client learns which of its timestamps have passed, before its welcome and whenever it signs one of them", async () => {
  expect(told.splice(0)).toEqual([notice, "up"]);
  const late = { type: "refusal", client: ALICE, timestamp: 1, code: RefusalCode.Superseded } as const;
  server.send(ALICE, { ...late, coordinator: 2 });
  await until(() => told.length === 2);
  expect(told.splice(0)).toEqual([notice, { ...late, coordinator: 2 }]);

  const assign = { client: ALICE, coordinator: 0, nonce: 5, signature: new Uint8Array(64) };
  link.send(ALICE, encodeClientMessage({ type: "assign", assign: new AssignRequest(assign) }));
  await until(() => told.length === 1);
  expect(told).toEqual([notice]);
});

test("a client's link that is cut silently closes at both ends, and reopens when the network returns", async () => {
  await new Promise((resolve) => setTimeout(resolve, 3_500)); // Nobody says anything but heartbeats.
  expect([told, faults]).toEqual([[notice, "up"], []]);
  cable.cut = true;
  await until(() => told.length === 3);
  expect(told[2]).toBe("the replica is silent");
  await until(() => faults.length > 0);
  expect(faults).toEqual(["silent"]);
  cable.cut = false;
  while (told.at(-1) !== "up") await new Promise((resolve) => setTimeout(resolve, 20));
});

test("an idle client is told when its floor rises", async () => {
  notice = { ...usual, latest: usual.latest + 1 };
  await until(() => told.length === 3);
  expect(told[2]).toEqual(notice);
});
