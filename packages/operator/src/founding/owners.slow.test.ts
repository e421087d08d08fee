import { readFileSync, writeFileSync } from "node:fs";
import { present } from "@destiny/core/kernel/invariant";
import { toHex } from "@destiny/core/wire/hex";
import type { Reconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { isClientChange, policyTestOf } from "@destiny/node/genesis/client-policy";
import { encodeDescription } from "@destiny/node/genesis/description";
import { digestOfHex } from "@destiny/node/genesis/epoch";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { nameParts, partsIn, partsOf } from "@destiny/node/genesis/owners";
import { parseGenesis } from "@destiny/node/genesis/read-genesis";
import { clientChangesAfter } from "@destiny/node/host/setup/client-changes";
import { drawSignerCard, FoundingBed } from "@destiny/testkit/node/founding-bed";
import { afterAll, expect, test } from "vitest";
import { draftNext } from "../changes/draft.ts";
import { type Intent, isInForce } from "../changes/intent.ts";
import { fingerprintOfOrganisation, readOrganisationCard } from "../changes/organisations/card.ts";
import { recordsOfCards } from "../changes/organisations/records.ts";
import { nextAdministrators } from "../changes/organisations/threshold.ts";
import { describeDifference } from "../changes/review/difference.ts";
import { createOrganisation, createWithoutReplica } from "./create-organisation.ts";
import { readFounder } from "./founding-cards.ts";
import { numberOfFounder, reviewGenesis } from "./review.ts";

const bed = new FoundingBed();
afterAll(() => bed.remove());

async function draw(name: string, more = {}): Promise<string> {
  const plan = { directory: bed.fresh(), host: `${name}.example.org`, ...more };
  return (await createOrganisation(plan, name, bed.fresh())).cardPath;
}

/** Under this protocol, three replicas go on after one of four has left. */
const found = (name: string) => draw(name, { protocol: "destiny", signer: drawSignerCard() });
const cards = [await found("a"), await found("b"), await found("c"), await found("d")] as const;
const genesis = await bed.assemble(cards);
const cluster = toHex(clusterOf(genesis));
const b = readOrganisationCard(cards[1]);
const e = readOrganisationCard(await draw("e", { cluster: { genesis, handovers: [] } }));
const machine = present(e.machine, "a machine");
const RETIRE = { type: "retire", name: "b" } as const;

function withGatewayKey([gatewayKey = ""]: readonly string[]) {
  return { ...machine, gatewayKey };
}

function textOf(current: Genesis, next: Genesis): string {
  const required = next.replicas.map(({ hostKey }) => hostKey);
  return describeDifference(current, { cluster, epoch: 1, serial: 1, next, required, approvals: [] }).join(
    "\n",
  );
}

/** Makes these changes, each of which must be in force only afterwards, and describes the last. */
function change(intents: readonly Intent[], first = genesis) {
  const epochs = [first];
  let current = first;
  let next = first;
  for (const intent of intents) {
    current = next;
    expect(isInForce(epochs, current, intent)).toBe(false);
    next = draftNext({ epochs, signers: [], standbyKeys: [] }, intent);
    epochs.push(next);
    expect(isInForce(epochs, next, intent)).toBe(true);
  }
  const facts = clientChangesAfter(current)({ description: encodeDescription(next) } as Reconfiguration);
  return { next, facts, text: textOf(current, next) };
}

test("one change admits a card, and approvers see its fingerprint, the faults and the approvals", () => {
  const { next, text } = change([{ type: "admit", organisation: e }]);
  expect(partsOf(next, "e")).toEqual({ ...e.keys, replicas: [4], sealingKeys: [e.sealingKey] });
  expect(text).toContain(fingerprintOfOrganisation(e));
  expect(text).toContain("2 of 5 replicas may fail or lie afterwards, and 1 of 4 now");
  expect(text).toContain("4 of 5 administrators must approve a change afterwards, and 3 of 4 now");
  for (const kind of Object.keys(e.keys)) {
    const organisation = { ...e, keys: { ...e.keys, [kind]: [bed.newId()] } };
    expect(change([{ type: "admit", organisation }]).text).not.toContain(fingerprintOfOrganisation(e));
  }
});

test("an organisation without a replica reads nothing, and its card cannot be edited", async () => {
  const path = await createWithoutReplica({ cluster }, "constructor", bed.fresh());
  const admit = { type: "admit", organisation: readOrganisationCard(path) } as const;
  const { next, text } = change([admit]);
  expect(text).toContain('"constructor" joins with 1 issuer and 1 client');
  expect(text).toContain(fingerprintOfOrganisation(admit.organisation));
  expect(isClientChange(genesis, next)).toBe(true);
  const retire = { type: "retire", name: "constructor" } as const;
  expect(partsIn(change([admit, retire]).next)).toEqual(partsIn(genesis));
  expect(() => change([admit, retire, admit])).toThrow("had another use");
  writeFileSync(path, readFileSync(path, "utf8").replace("constructor", "f"));
  expect(() => readOrganisationCard(path)).toThrow("was changed");
});

test.each([
  [{ name: "b" }, "already has keys"],
  [{ name: "B" }, "look alike"],
  [{ cluster: null }, "a founding"],
  [{ keys: { ...e.keys, clients: b.keys.administrators } }, "another use"],
  [{ keys: { ...e.keys, administrators: [machine.gatewayKey] } }, "another use"],
  [{ machine: withGatewayKey(b.keys.clients) }, "another use"],
  [{ machine: withGatewayKey(b.keys.administrators) }, "another use"],
])("a card cannot take another's name or key (%#)", (fields, message) => {
  expect(() => change([{ type: "admit", organisation: { ...e, ...fields } }])).toThrow(message);
});

test("a gateway's key neither brings a retired client back unnoticed, nor keeps an administrator", () => {
  const card = withGatewayKey(b.keys.clients);
  expect(change([RETIRE, { type: "add", card }]).text).toContain(
    `WARNING: replica 4 gets the key ${card.gatewayKey} "b"`,
  );
  expect(change([{ type: "add", card: machine }]).text).not.toContain("gets the key");
  // With external signers, no replica may hold an administrator's key at all.
  const replicas = genesis.replicas.map(({ signer: { external: _, ...signer }, ...each }) => ({
    ...each,
    signer,
  }));
  const embedded = { ...genesis, replicas };
  const own = { ...withGatewayKey(b.keys.administrators), cluster: toHex(clusterOf(embedded)) };
  const { next } = change([{ type: "add", card: own }, RETIRE], embedded);
  expect(next.administrators?.keys).not.toContain(b.keys.administrators[0]);
});

test("a name is admitted again only after its retirement, with a warning", () => {
  const { text } = change([RETIRE, { type: "admit", organisation: { ...e, name: "b" } }]);
  expect(text).toContain('WARNING: the name "b" was used before');
  const empty = { type: "record", records: [{ name: "e", replicas: [], keys: [] }] } as const;
  const admit = { type: "admit", organisation: e } as const;
  expect(() => change([empty, admit])).toThrow("organisations retire");
  expect(change([empty, { ...RETIRE, name: "e" }, admit]).text).toContain(fingerprintOfOrganisation(e));
});

test("approvers learn that a newcomer's client can read an open history", async () => {
  const organisation = readOrganisationCard(await createWithoutReplica({ cluster }, "f", bed.fresh()));
  const admit = { type: "admit", organisation } as const;
  expect(change([{ type: "history", history: undefined }, admit]).text).toContain("history is open");
  expect(change([admit]).text).not.toContain("history is open");
});

test("a record that takes a key from its unrecorded owner names that owner", () => {
  const keys = b.keys.auditors;
  expect(change([{ type: "record", records: [{ name: "a", replicas: [], keys }] }]).text).toContain(
    `WARNING: auditor ${keys[0]} stays in force, and no longer belongs to "b"`,
  );
});

test("a retirement also takes later machines and keys, ends their leases, and waits for the members", () => {
  const client = bed.newId();
  const follower = bed.newId();
  const stray = bed.newId();
  const auditors = [...partsIn(genesis).auditors, follower].sort();
  const { next, text, facts } = change([
    { type: "history", history: { readers: "auditors", auditors }, owner: "b" },
    { type: "add", card: machine, addedAuditors: e.keys.auditors, owner: "b" },
    { type: "clients", change: { type: "add-clients", clients: [client, stray], names: { [client]: "b" } } },
    RETIRE,
  ]);
  const others = ["a", "c", "d"].flatMap((name) => nameParts(partsOf(genesis, name)));
  expect(nameParts(partsIn(next)).sort()).toEqual([...others, `client ${stray}`].sort());
  expect(text).toContain(`WARNING: client ${stray} has no owner`);
  expect(text).toContain("WARNING: only 1 of 3 replicas");
  const losses = [client, machine.gatewayKey, stray].map((key) => facts?.lossOf(digestOfHex(key)));
  expect(losses).toEqual(["admission", "admission", null]);
  expect(facts?.readyNeeded).toBeGreaterThanOrEqual(3);
});

test("where anyone is admitted, a retirement excludes each key", () => {
  const { next, text } = change([{ type: "clients", change: { type: "admit-anyone" } }, RETIRE]);
  const keys = [...Object.values(b.keys).flat(), b.machine?.gatewayKey ?? ""];
  expect(keys.filter(policyTestOf(next.admission))).toEqual([]);
  expect(text).toContain("can draw a new key");
});

test("the commands for single parts keep owners, spare a gateway's leases, and name what remains", () => {
  const { text, facts } = change([{ type: "remove", member: 1 }]);
  for (const part of nameParts({ ...b.keys, auditors: [], sealingKeys: [`${b.sealingKey}`] }))
    expect(text).toContain(part);
  expect(facts?.lossOf(digestOfHex(b.machine?.gatewayKey ?? ""))).toBeNull();
  const replace = { type: "replace", member: 1, card: machine } as const;
  expect(change([replace]).text).toContain('replica 1 belongs to "b"');
  expect(change([{ ...replace, owner: "a" }]).text).toContain('WARNING: "a" runs 2 replicas');
  expect(partsOf(change([{ ...replace, owner: "a" }, RETIRE]).next, "a").replicas).toEqual([0, 1]);
  expect(() => change([{ ...replace, owner: "x" }])).toThrow('no organisation "x"');
  expect(() => change([{ ...RETIRE, name: "x" }])).toThrow('no organisation "x"');
});

test("an edited change that keeps a key is not called a retirement", () => {
  const text = textOf(genesis, { ...change([RETIRE]).next, administrators: genesis.administrators });
  expect(text).not.toContain('"b" leaves');
  expect(text).toContain(`WARNING: administrator ${b.keys.administrators[0]} stays in force`);
});

test("a cluster without records takes its owners from the cards before a retirement", () => {
  const { organisations: _, ...old } = genesis;
  const records = recordsOfCards([old], old, cards.map(readOrganisationCard));
  expect(() => change([RETIRE], old)).toThrow("organisations record");
  expect(change([{ type: "record", records }], old).next.organisations).toEqual(genesis.organisations);
  expect(change([{ type: "remove", member: 1 }], old).text).toContain("issuer and client keys stay");
});

test("the card of a retired organisation does not bring its name back", () => {
  const { next } = change([RETIRE]);
  expect(() => recordsOfCards([genesis, next], next, [b])).toThrow('"b": leave that card out');
});

test("a genesis with false records is refused", async () => {
  const thief = { name: "x", replicas: [], keys: b.keys.administrators };
  const { organisations } = change([{ type: "record", records: [thief] }]).next;
  expect(() => numberOfFounder({ ...genesis, organisations }, readFounder(cards[1]))).toThrow("(owner)");
  await expect(
    reviewGenesis({ ...genesis, organisations: genesis.organisations?.slice(1) }, { cards }),
  ).rejects.toThrow("owners");
  expect(() => parseGenesis({ ...genesis, organisations: genesis.organisations?.concat(thief) })).toThrow(
    "each once",
  );
});

test.each([
  [4, 5, 4, 3],
  [3, 5, 4, 3],
  [2, 4, 2, 2],
  [1, 4, 5, 1],
  [2, 2, 1, 1],
])("after %i of %i, %i administrators have the threshold %i", (threshold, before, after, expected) => {
  const administrators = { threshold, keys: Array(before).fill("") };
  expect(
    nextAdministrators({ ...genesis, administrators }, Array(after).fill(""), undefined)?.threshold,
  ).toBe(expected);
});

test("a sealing key joins under the card's fingerprint, and leaves with its organisation", () => {
  const key = { organisation: "e", recipient: e.sealingKey };
  expect(change([{ type: "admit", organisation: e }]).next.sealingKeys).toContainEqual(key);
  const older = { ...e, sealingKey: undefined };
  expect(change([{ type: "admit", organisation: older }]).text).toContain(fingerprintOfOrganisation(older));
  expect(fingerprintOfOrganisation(older)).not.toBe(fingerprintOfOrganisation(e));
  expect(change([RETIRE]).next.sealingKeys?.map(({ organisation }) => organisation)).toEqual(["a", "c", "d"]);
  expect(() => change([{ type: "admit", organisation: { ...e, sealingKey: b.sealingKey } }])).toThrow(
    "the same sealing key",
  );
});

test("an organisation gets its first sealing key with a warning", () => {
  const { sealingKeys: _, ...old } = genesis;
  const { next, text } = change([{ type: "sealing-keys", sealingKeys: genesis.sealingKeys }], old);
  expect(text).toContain('WARNING: that key opens all that is sealed for "b"');
  expect(isClientChange(old, next)).toBe(true);
});
