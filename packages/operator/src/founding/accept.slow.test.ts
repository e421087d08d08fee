import fs, { cpSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { present } from "@destiny/core/kernel/invariant";
import { toHex } from "@destiny/core/wire/hex";
import { readReplicaKey } from "@destiny/node/configuration/key-files";
import { loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { readServiceMemory } from "@destiny/node/configuration/service-memory";
import { describeCluster } from "@destiny/node/genesis/describe-cluster";
import { clusterOf, type Genesis, preambleOf } from "@destiny/node/genesis/genesis";
import { treeIn } from "@destiny/node/host/export/stored-state";
import { Store } from "@destiny/node/store/store";
import { readSignerKey } from "@destiny/signer/folder/signer-directory";
import { bytesOf, ExportBed, treeOf } from "@destiny/testkit/node/export-bed";
import { cardOf, drawSignerCard, FoundingBed, filesIn } from "@destiny/testkit/node/founding-bed";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { seatsOf, withSeats } from "../changes/seats.ts";
import { createMachine, drawNextKeys } from "../init/create-machine.ts";
import { acceptGenesis } from "./accept.ts";
import { assembleCluster } from "./assemble.ts";
import { type Expectations, reviewGenesis } from "./review.ts";

const bed = new FoundingBed();
afterAll(() => bed.remove());
const admins = [bed.newId(), bed.newId(), bed.newId(), bed.newId()];
const cards = await bed.founders(4, (i) => ({ administrator: admins[i] }));
const [a, b, c, d] = cards as [string, string, string, string];
const stranger = await bed.founder();
const genesis = await bed.assemble(cards);
const another = await bed.assemble(cards, { name: "another" });

function copyOf(folder: string): string {
  const copy = bed.fresh();
  cpSync(folder, copy, { recursive: true });
  return copy;
}

function withSeatOfB(fields: object): Genesis {
  return withSeats(
    genesis,
    seatsOf(genesis).map((seat) => (seat.member === 1 ? { ...seat, ...fields } : seat)),
  );
}

function expectComplete(directory: string): void {
  expect(readdirSync(directory).sort()).toEqual([
    ".gitignore",
    "genesis.json",
    "member.json",
    "replica.json",
    "replica.key",
    "signer",
    "tls.key",
  ]);
  expect(loadReplicaConfiguration(directory)).toMatchObject({ id: 1, genesis });
  expect(readSignerKey(join(directory, "signer"))).toMatchObject({
    preamble: preambleOf(genesis),
    replica: 1,
    instances: 5,
  });
}

test("a folder starts only after it has accepted, and accepts one genesis for good", async () => {
  const directory = copyOf(b);
  expect(() => loadReplicaConfiguration(directory)).toThrow("has not accepted a genesis yet");
  const expected = { cards: [c, a, d, b], administrator: admins[1], identity: toHex(clusterOf(genesis)) };
  expect(await acceptGenesis({ genesis, directory, ...expected })).toMatchObject({ id: 1, isNew: true });
  expectComplete(directory);

  const before = filesIn(directory);
  expect(await acceptGenesis({ genesis, directory })).toMatchObject({ id: 1, isNew: false });
  await expect(acceptGenesis({ genesis: another, directory })).rejects.toThrow("its keys serve no other");
  const moved = withSeatOfB({ mesh: { host: "elsewhere.example.org", port: 1 } });
  await expect(acceptGenesis({ genesis: moved, directory })).rejects.toThrow("with other addresses");
  expect(filesIn(directory)).toEqual(before);

  await acceptGenesis({ genesis, directory, program: "/srv/ledger.js" });
  expect(readServiceMemory(directory)?.program).toBe("/srv/ledger.js");
});

test("a signer that was deleted is not bound again", async () => {
  const directory = copyOf(b);
  await acceptGenesis({ genesis, directory });
  rmSync(join(directory, "signer"), { recursive: true });
  await acceptGenesis({ genesis, directory });
  rmSync(join(directory, "genesis.json"));
  await expect(acceptGenesis({ genesis, directory })).rejects.toThrow("has accepted a genesis before");
  expect(readdirSync(directory).filter((name) => name.startsWith("signer"))).toEqual([]);
});

test("after a crash at any step, the folder completes with one signer, and takes no other genesis once it has decided", async () => {
  const directory = copyOf(b);
  const crashed = [] as string[];
  const { renameSync } = fs;
  vi.spyOn(fs, "renameSync").mockImplementation((from, to) => {
    crashed.push(copyOf(directory));
    renameSync(from, to);
    crashed.push(copyOf(directory));
  });
  syncBuiltinESMExports();
  await acceptGenesis({ genesis, directory }).finally(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });
  const decided = crashed.findIndex((folder) => readdirSync(folder).includes("accepted"));
  expect(crashed.length - decided).toBe(7);
  for (const [step, folder] of crashed.entries()) {
    if (step < crashed.length - 1) expect(() => loadReplicaConfiguration(folder)).toThrow("destiny accept");
    if (step >= decided)
      await expect(acceptGenesis({ genesis: another, directory: folder })).rejects.toThrow("serve no other");
    await acceptGenesis({ genesis, directory: folder });
    expectComplete(folder);
  }
});

test("of two geneses that are accepted at once, one is refused", async () => {
  const directory = copyOf(b);
  const results = await Promise.allSettled(
    [genesis, another].map((each) => acceptGenesis({ genesis: each, directory })),
  );
  expect(results.map(({ status }) => status)).toEqual(["fulfilled", "rejected"]);
  expectComplete(directory);
});

const withAdmins = (keys: string[]): Genesis => ({ ...genesis, administrators: { keys, threshold: 1 } });
const threshold = { kind: "threshold", threshold: 2, groupKey: "", shareKeys: [] } as const;

test.each<[string, () => Genesis | Promise<Genesis>, Expectations, RegExp]>([
  ["lacks the card", () => bed.assemble([a, c, d, stranger]), {}, /does not have the card/],
  [
    "has another reply key",
    () => withSeatOfB({ replyKey: cardOf(stranger).replyKey }),
    {},
    /changed the card .*\(replyKey\)/,
  ],
  ["has another signer", () => withSeatOfB({ signer: cardOf(stranger).signer }), {}, /\(signer\)/],
  ["has another address", () => withSeatOfB({ client: cardOf(stranger).client }), {}, /\(client\)/],
  ["has another protocol", () => ({ ...genesis, protocol: "dqhybster" }), {}, /\(protocol\)/],
  ["lacks the card's administrator", () => withAdmins(admins.slice(2)), {}, /\(administrator\)/],
  ["lacks the given administrator", () => genesis, { administrator: bed.newId() }, /is no administrator/],
  [
    "has a member beside the cards",
    () => bed.assemble([...cards, stranger]),
    { cards },
    /replica 4 .* has none of the 4 cards/,
  ],
  ["lacks one of the cards", () => genesis, { cards: [...cards, stranger] }, /does not have the card/],
  [
    "has an administrator beside the cards",
    () => withAdmins([...admins, bed.newId()]),
    { cards },
    /whom no card names/,
  ],
  ["has another identity", () => another, { identity: toHex(clusterOf(genesis)) }, /not the expected one/],
  [
    "states an identity",
    () => ({ ...another, format: 1, identity: toHex(clusterOf(genesis)) }),
    {},
    /not the genesis of a new cluster/,
  ],
  [
    "has a dealt key",
    () => ({ ...genesis, schemes: { ...genesis.schemes, replies: threshold } }),
    {},
    /threshold key/,
  ],
])("a genesis that %s is refused, and the folder stays as it is", async (_, genesisOf, expected, message) => {
  const before = filesIn(b);
  await expect(acceptGenesis({ genesis: await genesisOf(), directory: b, ...expected })).rejects.toThrow(
    message,
  );
  expect(filesIn(b)).toEqual(before);
});

test("a card of an earlier release does not found a protocol that trusts its embedded signer", async () => {
  const directory = copyOf(b);
  cpSync(bed.resigned(b, { protocol: "destiny" }), join(directory, "member.json"));
  const before = filesIn(directory);
  await expect(acceptGenesis({ genesis: { ...genesis, protocol: "destiny" }, directory })).rejects.toThrow(
    "destiny trusts its signers",
  );
  expect(filesIn(directory)).toEqual(before);
});

test("a genesis with a false proof of possession of another member is refused", async () => {
  const sound = await bed.assemble(await bed.founders(4, () => ({ certificates: "multisig" })));
  await reviewGenesis(sound);
  const seats = seatsOf(sound);
  const last = present(seats[2], "a seat");
  const rogue = withSeats(
    sound,
    seats.with(2, { ...last, replyKey: { ...last.replyKey, proof: last.commitKey.proof } }),
  );
  await expect(reviewGenesis(rogue)).rejects.toThrow(/replica 2 .* false proof of possession/);
});

test("no secret of a folder is in a card, in the assembled files, or in another folder", async () => {
  const folders = await bed.founders(4, () => ({ protocol: "dqsbft" }));
  const directory = bed.fresh();
  const assembled = await assembleCluster({
    cards: folders.map((each) => join(each, "member.json")),
    directory,
    admission: [],
  });
  for (const folder of folders) await acceptGenesis({ genesis: assembled.genesis, directory: folder });
  const textOf = (folder: string): string => [...filesIn(folder).values()].join();
  for (const folder of folders) {
    const { shareSecret, identitySeed } = readSignerKey(join(folder, "signer"));
    const seeds = [shareSecret, identitySeed, ...Object.values(readReplicaKey(join(folder, "replica.key")))];
    const secrets = [...seeds, filesIn(folder).get("tls.key")?.split("\n")[2]];
    expect(new Set(secrets).size).toBe(7);
    const elsewhere =
      [directory, ...folders.filter((other) => other !== folder)].map(textOf).join() +
      JSON.stringify(cardOf(folder));
    for (const secret of secrets) {
      expect(textOf(folder)).toContain(secret);
      expect(elsewhere).not.toContain(secret);
    }
  }
});

test("a machine with an external signer never gets a signer's keys, and its next keys need a new signer", async () => {
  const signer = drawSignerCard();
  const next = drawSignerCard();
  const directory = await bed.founder({ signer });
  const mixed = await bed.assemble([a, b, directory, d]);
  await acceptGenesis({ genesis: mixed, directory });
  await expect(drawNextKeys(directory)).rejects.toThrow("--signer");
  await expect(drawNextKeys(directory, signer)).rejects.toThrow("already serves replica 2");
  expect((await drawNextKeys(directory, next)).card.signer).toMatchObject({
    identityKey: next.identityKey,
    external: true,
  });
  await expect(drawNextKeys(directory, drawSignerCard())).rejects.toThrow("next keys with another signer");
  const joiner = bed.fresh();
  await createMachine({
    directory: joiner,
    host: "new.example.org",
    cluster: { genesis: mixed, handovers: [] },
    signer: next,
  });
  const ofSigners = (folder: string): string[] =>
    [...filesIn(folder).keys()].filter((name) => name.includes("signer"));
  expect(ofSigners(directory)).toEqual(["next/signer-card.json", "signer-card.json"]);
  expect(ofSigners(joiner)).toEqual(["signer-card.json"]);
});

test("each founder verifies the export that the genesis begins with, and writes its own store", async () => {
  const old = await ExportBed.make({ name: "shop", parameters: { eventsKept: 77 } });
  onTestFinished(() => old.remove());
  const fileOf = (content: Uint8Array) => {
    const file = bed.fresh();
    writeFileSync(file, content);
    return { file, cluster: describeCluster(old.genesis), clusterFolder: join(old.folder, "cluster") };
  };
  const tree = treeOf(20);
  const otherTree = treeOf(21);
  const header = await old.header(tree);
  const bytes = bytesOf(header, tree);
  const from = fileOf(bytes);
  const cut = fileOf(bytes.subarray(0, -1));
  const other = fileOf(bytesOf(await old.header(otherTree), otherTree));
  await expect(bed.assemble(cards, { from: cut })).rejects.toThrow("cut short");
  const restored = await bed.assemble(cards, { from });
  expect(restored).toMatchObject({ name: "shop", start: { slot: 64 }, parameters: { eventsKept: 77 } });

  const plan = { genesis: restored, directory: copyOf(b) };
  await expect(acceptGenesis(plan)).rejects.toThrow("name that file with --from");
  await expect(acceptGenesis({ ...plan, from: cut })).rejects.toThrow("cut short");
  await expect(acceptGenesis({ ...plan, from: other })).rejects.toThrow("begins with another state");
  await expect(acceptGenesis({ ...plan, from, genesis })).rejects.toThrow("begins with an empty state");
  const changed = {
    ...restored,
    founding: 1,
    service: { name: "x", version: "1" },
    parameters: { ...restored.parameters, pipeline: 3 },
  };
  await expect(acceptGenesis({ ...plan, from, genesis: changed })).rejects.toThrow(/founding data, pipeline/);
  expect(filesIn(plan.directory)).toEqual(filesIn(b));

  await acceptGenesis({ ...plan, from });
  const owner = { cluster: clusterOf(restored), replica: 1 };
  const store = await Store.open({
    dir: join(plan.directory, "data"),
    ...owner,
    historyBytesMax: 0,
    failed: () => undefined,
  });
  const again = bytesOf(header, present(treeIn(store, 0), "a tree"));
  await store.close();
  expect(again.equals(bytes)).toBe(true);
});
