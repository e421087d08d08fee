import { present } from "@destiny/core/kernel/invariant";
import { digestOfHex } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { makeSurvey } from "@destiny/testkit/node/drafts";
import { exportOf } from "@destiny/testkit/node/exported-epoch";
import { expect, test } from "vitest";
import { type RestoredExport, termsAfter } from "./restore.ts";
import { restoredKeyWarnings } from "./restored-keys.ts";

const { current: base } = await makeSurvey({ replicas: 3 });
const { current: fresh } = await makeSurvey({ replicas: 3 });
const idOf = (digit: number): string => digit.toString(16).padStart(64, "0");
const A = idOf(1);
const B = idOf(2);
const C = idOf(3);
const gateways = base.replicas.map(({ gatewayKey }) => gatewayKey);
const listing = (...clients: string[]): Genesis => ({
  ...base,
  admission: { type: "list", clients: [...gateways, ...clients] },
});
const termsOf = (old: Genesis, later: Genesis) => termsAfter(exportOf(old, later), {}, () => undefined);

function warningsOf(old: Genesis, admission: Genesis["admission"], issuers = new Map()): string {
  const later = { epochs: [], knownUntil: 0, newest: 0, absent: [], hasReplicaRecord: true };
  const from = { genesis: old, epochs: [old], later, issuers } as unknown as RestoredExport;
  return restoredKeyWarnings(from, { ...fresh, admission }).join("\n");
}

test("a cluster that admitted anyone excludes what was excluded later, or gets the later list", async () => {
  const excluding = await termsOf(base, { ...base, admission: { type: "anyone", removed: [A] } });
  expect(excluding).toMatchObject({ admission: "anyone", removedClients: [A] });
  expect((await termsOf(base, listing(B))).admission).toEqual([B]);
});

test("a later opening to anyone is not taken", async () => {
  expect((await termsOf(listing(A), base)).admission).toEqual([A]);
});

test("a name that was dropped later is dropped", async () => {
  const old = listing(A, B);
  const named = { ...old, admission: { ...old.admission, names: { [A]: "acme" } } };

  expect((await termsOf(named, listing(B))).clientNames).toEqual({});
});

test("a removed client leaves the access rules, and a replaced gateway leaves the rule for all gateways intact", async () => {
  const rule = { read: [""], write: [] };
  const old = { ...listing(A, B), access: [{ ...rule, clients: [A, B, ...gateways] }] };
  const later = { ...listing(B), replicas: base.replicas.with(0, present(fresh.replicas[0], "a replica")) };
  expect(await termsOf(old, later)).toMatchObject({ admission: [B], access: [{ clients: [B, "gateways"] }] });
  await expect(termsOf({ ...old, access: [{ ...rule, clients: [A] }] }, later)).rejects.toThrow("--access");
});

test("an old gateway's key that stays as a client is named", () => {
  expect(warningsOf(listing(), { type: "list", clients: gateways.slice(0, 1) })).toContain(
    `gateway key ${gateways[0]} of replica 0, now as client`,
  );
});

test("an excluded key is named if the new cluster admits it without listing it", () => {
  expect(warningsOf({ ...base, admission: { type: "anyone", removed: [A] } }, { type: "anyone" })).toContain(
    `has removed the client ${A}, and it is in force again`,
  );
});

test("an issuing key that the state has replaced is named if it is approved anew", () => {
  const approving = (acme: string) => ({ type: "anyone", issuers: { acme } }) as const;
  const state = new Map([["acme", { name: "acme", keys: [A, B, C].map(digestOfHex), revokedUsers: 0 }]]);
  const warned = (key: string) => warningsOf({ ...base, admission: approving(A) }, approving(key), state);
  expect(warned(A)).toContain(`issuer ${C} of "acme", which has replaced ${A}`);
  expect(warned(B)).toContain(`has replaced the issuer ${B} of "acme" by ${C}, and it is in force again`);
  expect(warned(C)).not.toMatch(/in force again|another issuing key/);
});

test("of many clients, all with a name are printed", () => {
  const clients = Array.from({ length: 10_000 }, (_, i) => idOf(i));
  const admission = { type: "list", clients, names: { [idOf(9_999)]: "last" } } as const;
  const text = warningsOf({ ...base, admission }, admission);
  expect(text).toContain(`client ${idOf(9_999)} of "last"\n  and 9979 more clients`);
});
