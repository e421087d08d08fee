import { KeyValue } from "@destiny/core/key-value/key-value";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, test } from "vitest";
import { loadReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { hasHistory } from "../../genesis/recorded-history.ts";
import type { AuditLog } from "../../store/audit/audit-log.ts";
import { withHistory } from "./open-history.ts";

test("epochs from level 3 on have a history, and only those who may read every key may read it", async () => {
  const { genesis, replicaDirectories } = await makeCluster({
    schemes: { commits: "list", replies: "list" },
  });
  const older = { ...genesis, parameters: { ...genesis.parameters, featureLevel: 2 } };
  expect([hasHistory(genesis), hasHistory(older)]).toEqual([true, false]);

  const service = new KeyValue();
  const configuration = loadReplicaConfiguration(replicaDirectories[0] as string);
  const parts = { store: { openAuditLog: () => ({}) as AuditLog }, identity: new Uint8Array(0) };
  const [source] = withHistory({ service, onResults: () => [] }, configuration, parts).readSources ?? [];
  const clients = ["a", "b", "c"].map((letter) => letter.repeat(32));
  const allowed = () => clients.map((client) => source?.allows(client, new Uint8Array(0)));
  expect(allowed()).toEqual([true, true, true]);
  service.restrict([
    { clients: clients.slice(0, 1), read: [""], write: [] },
    { clients: clients.slice(1, 2), read: [], write: ["b/"] },
  ]);
  expect(allowed()).toEqual([true, false, false]);
});
