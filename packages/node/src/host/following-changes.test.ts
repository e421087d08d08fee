import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { fromDigest } from "@destiny/core/wire/reader";
import { approve, approvedChangeOf } from "@destiny/operator/changes/proposal";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, test } from "vitest";
import { readHandovers, saveHandover } from "../configuration/chain-files.ts";
import { flawOfChange, flawOfSigner } from "../configuration/change-flaws.ts";
import { readClientKey } from "../configuration/key-files.ts";
import { listenAfterMoves } from "../configuration/moved-listeners.ts";
import { clusterOf, type Genesis, type GenesisReplica } from "../genesis/genesis.ts";
import { ChangeFinder } from "./epochs/change-finder.ts";
import { guestsOf, linkNameOf } from "./epochs/guests.ts";
import { membersToProbe } from "./epochs/members-to-probe.ts";
import { idleReportOf, pendingReportOf } from "./machine-report.ts";

const { genesis, directory } = await makeCluster({ schemes: { commits: "list", replies: "list" } });
const identity = Buffer.from(fromDigest(clusterOf(genesis))).toString("hex");
const next: Genesis = { ...genesis, identity, epoch: 1 };
const all = genesis.replicas.map(({ hostKey }) => hostKey);
const first = present(genesis.replicas[0], "a replica");

function withFirst(changes: Partial<GenesisReplica>): Genesis {
  return { ...next, replicas: next.replicas.with(0, { ...first, ...changes }) };
}

function certified(fingerprint: string): Genesis {
  return withFirst({ certificate: { ...first.certificate, fingerprint } });
}

test.each([
  [/another cluster/, { ...next, identity: "0".repeat(64) }, all],
  [/the next epoch is 1/, { ...next, epoch: 2 }, all],
  [/the cluster runs destiny/, { ...next, protocol: "hybster" }, all],
  [/does not name/, next, [...all, "0".repeat(64)]],
  [/at least 2/, next, all.slice(2)],
  [/feature level 99/, { ...next, parameters: { ...next.parameters, featureLevel: 99 } }, all],
  [/cannot run the description/, { ...next, parameters: { ...next.parameters, featureLevel: 2 } }, all],
  [/lowers the feature level/, { ...next, parameters: { ...next.parameters, featureLevel: 9 } }, all],
  [/replica 7 a part of the keys/, withFirst({ member: 7 }), all],
  [/replica 0 a part of the keys/, certified("other"), all],
])("a machine is not ready for a flawed change: %s", (reason, description, required) => {
  expect(flawOfChange(genesis, next, all.slice(1))).toBeNull();
  expect(flawOfChange(genesis, description, required)).toMatch(reason);
});

test("a member is ready only with the signer that the description names", () => {
  const commits = next.schemes.commits.kind === "list" ? next.schemes.commits.keys : [];
  const identityKey = Buffer.from(first.signer.identityKey, "hex");
  const shareKey = Buffer.from(commits[0] ?? "", "hex");
  const own = { bootEpoch: first.signer.bootEpoch, identityKey, shareKey };
  expect(flawOfSigner(next, first, own)).toBeNull();
  for (const other of [{ bootEpoch: 1 }, { identityKey: Buffer.alloc(32) }, { shareKey: Buffer.alloc(32) }])
    expect(flawOfSigner(next, first, { ...own, ...other })).toMatch(/another signer/);
});

test("guests follow the members, leavers first, and only the hello of epoch 0 names the identity", () => {
  expect(guestsOf(next, certified("leaver"), certified("joiner"))).toEqual([
    { id: 3, fingerprint: "leaver" },
    { id: 4, fingerprint: "joiner" },
  ]);
  const names = [genesis, next, { ...next, epoch: 2 }].map(linkNameOf);
  expect([names[0], new Set(names).size]).toEqual([clusterOf(genesis), 3]);
});

test("a new machine follows an approved change that f + 1 members report, until f + 1 members report that it is gone", () => {
  const finder = new ChangeFinder(genesis);
  const administrator = readClientKey(join(directory, "admin.key"));
  const tell = (id: number, serial: number, seeds: Uint8Array[] | null): number | undefined => {
    const proposal = { cluster: identity, epoch: 1, serial, next, required: all, approvals: [] };
    const pending = seeds && pendingReportOf(approvedChangeOf(approve(proposal, genesis, seeds)));
    const report = idleReportOf({ hostKey: "", role: "member", epoch: genesis, services: [] });
    finder.note(genesis.replicas[id]?.certificate.fingerprint, { ...report, serial, pending });
    return finder.pending?.approved.change.serial;
  };
  expect([tell(0, 8, []), tell(1, 8, [])]).toEqual([undefined, undefined]);
  expect([tell(2, 9, [administrator]), tell(2, 1, [administrator])]).toEqual([undefined, undefined]);
  expect([tell(0, 2, [administrator]), tell(1, 2, [administrator])]).toEqual([undefined, 2]);
  expect(tell(1, 1, [administrator])).toBe(2);
  const stranger = 3;
  expect([tell(0, 3, null), tell(0, 3, null), tell(stranger, 3, null)]).toEqual([2, 2, 2]);
  expect(tell(1, 3, null)).toBeUndefined();
});

test("listeners follow a move, except where the operator has chosen another address, and the gateway stays on loopback", () => {
  const at = (host: string, port: number) => ({ host, port });
  const before = { ...first, mesh: at("10.0.0.1", 1), client: at("10.0.0.1", 2), http: at("127.0.0.1", 3) };
  const after = {
    ...first,
    mesh: at("db.example", 11),
    client: at("10.0.0.2", 12),
    http: at("10.0.0.2", 13),
  };
  const listen = { mesh: before.mesh, client: at("0.0.0.0", 7), http: before.http, status: null };
  expect(listenAfterMoves(listen, [before])).toEqual(listen);
  expect(listenAfterMoves(listen, [before, after])).toEqual({
    ...listen,
    mesh: at("::", 11),
    http: at("127.0.0.1", 13),
  });
});

test("the error for a damaged handover names it", () => {
  saveHandover(directory, 1, Uint8Array.of(1, 2, 3));
  expect(readHandovers(directory)).toEqual([Uint8Array.of(1, 2, 3)]);
  const path = join(directory, "epochs", "1.handover");
  writeFileSync(path, readFileSync(path).subarray(0, -1));
  expect(() => readHandovers(directory)).toThrow(/1\.handover is damaged/);
});

test("a change of clients needs links to a quorum, and probes only linked members whose address changes", () => {
  const moved = withFirst({ mesh: { ...first.mesh, port: 1 } });
  const removal: Genesis = { ...moved, admission: { type: "anyone", removed: ["0".repeat(64)] } };
  const others = moved.replicas.slice(0, 2);
  const probed = (to: Genesis, linked: number[]) =>
    membersToProbe(genesis, to, others, (id) => linked.includes(id));
  expect(probed(removal, [0, 1])).toEqual([others[0]]);
  expect(probed(removal, [1])).toEqual([]);
  expect(probed(removal, [])).toMatch(/reaches 0 .* needs 1/);
  expect(probed(moved, [])).toEqual(others);
});
