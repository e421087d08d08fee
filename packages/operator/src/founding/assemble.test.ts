import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { openBls } from "@destiny/crypto/bls/open";
import { signerCryptographyOf } from "@destiny/crypto/trusted/cryptography";
import { fingerprintOfCard } from "@destiny/node/configuration/member-card";
import { cardOf, drawSignerCard, FoundingBed, filesIn } from "@destiny/testkit/node/founding-bed";
import { afterAll, expect, test } from "vitest";
import { seatOfCard } from "../changes/card-seat.ts";
import { seatsOf } from "../changes/seats.ts";
import { createMachine } from "../init/create-machine.ts";
import { initCluster } from "../init/init-cluster.ts";
import { assembleCluster } from "./assemble.ts";
import { fingerprintOfFounder } from "./founding-cards.ts";
import { warningsOf } from "./warnings.ts";

const bed = new FoundingBed();
afterAll(() => bed.remove());
const admins = [bed.newId(), bed.newId(), bed.newId(), bed.newId()];
const cards = await bed.founders(4, (i) => ({ administrator: admins[i] }));
const [a, b, c, d] = cards as [string, string, string, string];
const multisig = (await bed.founders(3, () => ({ certificates: "multisig" }))) as [string, string, string];

test("the same cards and options give the same two files, and no key", async () => {
  const one = bed.fresh();
  const other = bed.fresh();
  for (const directory of [one, other])
    await assembleCluster({ cards, directory, name: "ours", admission: [] });
  expect([...filesIn(one).keys()]).toEqual(["client.json", "genesis.json"]);
  expect(filesIn(one)).toEqual(filesIn(other));
});

test("the genesis has the cards in their order, the parameters of init, and n - f of the administrators", async () => {
  const genesis = await bed.assemble(cards);
  const dealt = await initCluster({ directory: bed.fresh(), basePort: 7_000 }, () => undefined);
  expect(genesis.parameters).toEqual(dealt.genesis.parameters);
  expect(seatsOf(genesis).map((seat) => fingerprintOfFounder(seat, "dqpbft"))).toEqual(
    cards.map(cardOf).map(fingerprintOfCard),
  );
  expect(genesis.administrators).toEqual({ keys: admins, threshold: 3 });
  for (const each of [genesis, dealt.genesis]) {
    expect(each).toMatchObject({
      protocol: "dqpbft",
      admission: { type: "list" },
      history: { readers: "auditors" },
    });
    expect(each.replicas).toHaveLength(4);
  }
  expect(warningsOf(genesis)).toEqual([]);
});

test("an administrator whom several cards name counts once, and a low threshold is warned of", async () => {
  const genesis = await bed.assemble(cards.map((card) => bed.resigned(card, { administrator: admins[0] })));
  expect(genesis.administrators).toEqual({ keys: [admins[0]], threshold: 1 });
  expect(warningsOf(genesis)).toEqual([expect.stringContaining("One administrator can replace")]);
});

test("a list of clients and the access rules get the gateways", async () => {
  const client = bed.newId();
  const gateways = cards.map((card) => cardOf(card).gatewayKey);
  const access = [{ clients: ["gateways", client], read: [], write: ["app/"] }];
  const genesis = await bed.assemble(cards, { admission: [client], access });
  expect(genesis.admission).toEqual({ type: "list", clients: [...gateways, client] });
  expect(genesis.access?.[0]?.clients).toEqual([...gateways, client]);
});

test("a genesis from cards has the names of the list of clients", async () => {
  const client = bed.newId();
  const genesis = await bed.assemble(cards, { admission: [client], clientNames: { [client]: "acme" } });
  expect(genesis.admission.names).toEqual({ [client]: "acme" });
});

test.each(["destiny", "dqhybster", "single-hybster"])(
  "%s is founded only with external signers",
  async (protocol) => {
    await expect(bed.founder({ protocol })).rejects.toThrow(/embedded signer of this machine.* --signer/);
    const external = await bed.founders(3, (i) => ({
      protocol,
      signer: drawSignerCard(),
      administrator: admins[i],
    }));
    expect((await bed.assemble(external)).protocol).toBe(protocol);
    await expect(bed.assemble(external.with(2, bed.resigned(c, { protocol })))).rejects.toThrow(
      "embedded signer of replica 2",
    );
  },
);

test("founders say who may call", async () => {
  await expect(bed.assemble(cards, { admission: undefined })).rejects.toThrow(/no key could call.* --anyone/);
  expect((await bed.assemble(cards, { admission: "anyone" })).admission).toEqual({ type: "anyone" });
  const { admission } = await bed.assemble(cards, { admission: undefined, issuers: { acme: bed.newId() } });
  expect(admission.type).toBe("list");
});

function edited(): string {
  const path = bed.fresh();
  writeFileSync(path, JSON.stringify({ ...cardOf(c), administrator: bed.newId() }));
  return path;
}

function withFalseProof(field: "commitKey" | "replyKey"): string[] {
  const [first, second, third] = multisig;
  const key = { ...cardOf(third)[field], proof: cardOf(first)[field].proof };
  return [first, second, bed.resigned(third, { [field]: key })];
}

async function ofRunningCluster(): Promise<string> {
  const cluster = { genesis: await bed.assemble(cards), handovers: [] };
  return (await createMachine({ directory: bed.fresh(), host: "late.example.org", cluster })).cardPath;
}

const signer = drawSignerCard();

test.each<[string, () => string[] | Promise<string[]>, RegExp]>([
  ["a repeated card", () => [a, b, a], /cards of the same machine/],
  ["another's key", () => [a, b, bed.resigned(c, { replyKey: cardOf(a).replyKey })], /share a key/],
  [
    "one signer twice",
    async () => [a, ...(await bed.founders(2, () => ({ signer })))],
    /name the same signer/,
  ],
  ["another's address", () => [a, b, d, bed.resigned(c, { mesh: cardOf(a).mesh })], /share the address/],
  ["a false signature", () => [a, b, edited()], /was changed after/],
  ["a false proof for commits", () => withFalseProof("commitKey"), /false proof of possession/],
  ["a false proof for replies", () => withFalseProof("replyKey"), /false proof of possession/],
  [
    "two protocols",
    () => [a, b, bed.resigned(c, { protocol: "destiny" })],
    /--protocol dqpbft, and .* --protocol destiny/,
  ],
  ["two schemes", () => [a, b, multisig[0]], /--certificates list, and .* --certificates multisig/],
  [
    "two schemes in a card",
    () => [a, b, bed.resigned(c, { replyKey: cardOf(multisig[0]).replyKey })],
    /do not go together/,
  ],
  ["no key for the fast path", () => [bed.resigned(c, { protocol: "dqsbft" })], /do not go together/],
  [
    "a card for a running cluster",
    async () => [a, b, await ofRunningCluster()],
    /made for a cluster that exists/,
  ],
  ["too few replicas", () => [a, b, c], /dqpbft needs 4 replicas/],
  [
    "a replica's key as administrator",
    () => [a, b, bed.resigned(c, { administrator: cardOf(a).hostKey })],
    /is a key of the replica/,
  ],
  [
    "external signers without administrators",
    () => bed.founders(4, () => ({ signer: drawSignerCard() })),
    /no card names one/,
  ],
  [
    "lists that no certificate holds",
    () => bed.founders(18, () => ({ protocol: "dqsbft" })),
    /--certificates multisig/,
  ],
])("cards with %s are refused, and nothing is written", async (_, cardsOf, message) => {
  const directory = bed.fresh();
  await expect(assembleCluster({ cards: await cardsOf(), directory })).rejects.toThrow(message);
  expect(existsSync(directory)).toBe(false);
});

test("a threshold above the administrators, and a rule for client.key, are refused", async () => {
  await expect(bed.assemble(cards, { threshold: 5 })).rejects.toThrow("the cards name 4 administrators");
  const access = [{ clients: ["client.key"], read: [""], write: [] }];
  await expect(bed.assemble(cards, { access })).rejects.toThrow("makes no key");
});

test("a founding card does not join a running cluster", async () => {
  const genesis = await bed.assemble(cards);
  expect(() => seatOfCard(cardOf(multisig[0]), 3, [genesis])).toThrow("drawn for founding");
});

test("a founder takes its signer's scheme, and refuses another scheme or a false proof", async () => {
  const backend = openBls(() => undefined);
  const draw = () => drawSignerCard("multisig", signerCryptographyOf(backend));
  const own = draw();
  const other = draw();
  await backend.close();
  const folder = await bed.founder({ signer: own });
  expect(cardOf(folder).commitKey).toEqual({ publicKey: own.shareKey, proof: own.shareProof });
  expect([...filesIn(folder).keys()]).toEqual([
    ".gitignore",
    "member.json",
    "replica.json",
    "replica.key",
    "signer-card.json",
    "tls.key",
  ]);
  const directory = join(bed.folder, "refused");
  await expect(bed.founder({ directory, signer: own, certificates: "list" })).rejects.toThrow(
    "--certificates list",
  );
  await expect(bed.founder({ directory, signer: { ...own, shareProof: other.shareProof } })).rejects.toThrow(
    "is false",
  );
  expect(existsSync(directory)).toBe(false);
});
