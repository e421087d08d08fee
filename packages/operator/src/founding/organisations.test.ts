import { existsSync } from "node:fs";
import { join } from "node:path";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { readIssuerFile } from "@destiny/node/configuration/issuer-file";
import { readClientId } from "@destiny/node/configuration/key-files";
import { fingerprintOfCard, type Organisation } from "@destiny/node/configuration/member-card";
import { newestKeyIn } from "@destiny/node/configuration/sealing-file";
import { withIssuers } from "@destiny/node/genesis/issuers";
import { cardOf, FoundingBed } from "@destiny/testkit/node/founding-bed";
import { afterAll, expect, test } from "vitest";
import { seatsOf } from "../changes/seats.ts";
import { createOrganisation } from "./create-organisation.ts";
import { fingerprintOfFounder, readFounders } from "./founding-cards.ts";
import { rightsBeyondCards } from "./organisations.ts";
import { reviewGenesis } from "./review.ts";

const bed = new FoundingBed();
afterAll(() => bed.remove());

async function draw(name: string, administrator?: string) {
  const directory = bed.fresh();
  const keys = bed.fresh();
  const host = `${bed.newId().slice(0, 8)}.example.org`;
  const { card, cardPath } = await createOrganisation({ directory, host, administrator }, name, keys);
  return { directory, keys, cardPath, ...(card.organisation as Organisation) };
}

const a = await draw("Acme");
const b = await draw(" Müller  & Co.");
const c = await draw("Cedar", bed.newId());
const d = await draw("Dune");
const cards = [a, b, c, d].map(({ cardPath }) => cardPath);

test("the cards give a genesis its named clients, administrators and auditors, and close its history", async () => {
  const genesis = await bed.assemble(cards);
  expect(b.cardPath).toBe(join(b.keys, "müller-co.card.json"));
  expect(genesis.admission).toMatchObject({
    type: "list",
    names: { [readClientId(join(b.keys, "client.key"))]: "Müller & Co." },
  });
  expect(genesis.administrators?.keys).toContain(readClientId(join(a.keys, "admin.key")));
  expect(existsSync(join(c.keys, "admin.key"))).toBe(false);
  expect(genesis.history).toEqual({
    readers: "auditors",
    auditors: [a, b, c, d].map(({ directory }) => readClientId(join(directory, "auditor.key"))).sort(),
  });
  expect(seatsOf(genesis).map((seat) => fingerprintOfFounder(seat, "dqpbft"))).toContain(
    fingerprintOfCard(cardOf(a.directory)),
  );
  await reviewGenesis(genesis, { cards });
  expect(genesis.auditorServers).toEqual({ [a.auditor]: 0, [b.auditor]: 1, [c.auditor]: 2, [d.auditor]: 3 });
  const auditorServers = { ...genesis.auditorServers, [a.auditor]: 1 };
  await expect(reviewGenesis({ ...genesis, auditorServers }, { cards })).rejects.toThrow("(auditor)");
  expect(rightsBeyondCards(genesis, readFounders(cards))).toEqual([]);
});

test("options add to the cards, with a warning for each added right", async () => {
  const id = bed.newId();
  const history = { readers: "clients", auditors: [id] } as const;
  const genesis = await bed.assemble(cards, { admission: [id], clientNames: { [id]: "Acme" }, history });
  expect(rightsBeyondCards(genesis, readFounders(cards))).toEqual(
    [`auditor ${id}`, `${id} also acts as "Acme"`, "history is open"].map((text) =>
      expect.stringContaining(text),
    ),
  );
  expect(genesis).toMatchObject({
    admission: {
      clients: expect.arrayContaining([id, a.client]),
      names: { [id]: "Acme", [a.client]: "Acme" },
    },
    history: { readers: "clients", auditors: expect.arrayContaining([id, a.auditor]) },
  });
});

test.each([
  [{ name: "Acme" }, "both name the organisation"],
  [{ name: "ACME" }, "look alike"],
  [{ name: "Ce\u202edar" }, "is invalid"],
  [{ client: a.client }, "share a key"],
  [{ issuer: a.issuer }, "share a key"],
  [{ issuer: a.auditor }, "share a key"],
  [{ issuer: c.auditor }, "is also an auditor's key"],
  [{ auditor: a.client }, "share a key"],
  [{ client: cardOf(a.directory).gatewayKey }, "share a key"],
])("a card cannot take the name or a key of another organisation (%#)", async (fields, message) => {
  const organisation = { name: c.name, client: c.client, auditor: c.auditor, ...fields };
  await expect(bed.assemble(cards.with(2, bed.resigned(c.directory, { organisation })))).rejects.toThrow(
    message,
  );
});

test("a card's issuer speaks for that card's name, and the review notices any other issuer", async () => {
  const id = bed.newId();
  const genesis = await bed.assemble(cards, { issuers: { Delta: id } });
  const { organisation, key } = readIssuerFile(join(b.keys, "issuer.key"));
  const issuers = {
    Acme: a.issuer,
    [organisation]: publicKeyOf(key),
    Cedar: c.issuer,
    Dune: d.issuer,
    Delta: id,
  };
  expect(genesis.admission.issuers).toEqual(issuers);
  expect(rightsBeyondCards(genesis, readFounders(cards))).toEqual([
    expect.stringContaining(`${id} can admit any key as "Delta"`),
  ]);
  const admission = withIssuers(genesis.admission, { ...genesis.admission.issuers, Acme: bed.newId() });
  await expect(reviewGenesis({ ...genesis, admission }, { cards })).rejects.toThrow("(issuer)");
  await expect(bed.assemble(cards, { issuers: { Acme: id } })).rejects.toThrow("two issuing keys");
  await expect(bed.assemble(cards, { issuers: { ACME: id } })).rejects.toThrow("look alike");
});

test("a genesis that leaves out an organisation is not accepted", async () => {
  const genesis = await bed.assemble(cards.with(2, bed.resigned(c.directory, { organisation: undefined })));
  await expect(reviewGenesis(genesis, { cards })).rejects.toThrow(
    "(name, client, auditor, issuer, sealing key)",
  );
});

test("the administrator's key is never generated into the replica's folder", async () => {
  const directory = bed.fresh();
  await expect(createOrganisation({ directory, host: "a" }, "A", join(directory, "keys"))).rejects.toThrow(
    "separate folders",
  );
});

test("a card brings its sealing key, and the review notices any other", async () => {
  const genesis = await bed.assemble(cards);
  const own = await newestKeyIn(join(b.keys, "sealing.key"));
  expect(genesis.sealingKeys).toContainEqual(own);
  const recipient = `age1${"q".repeat(58)}`;
  const sealingKeys = genesis.sealingKeys?.map((key) =>
    key.recipient === own.recipient ? { ...key, recipient } : key,
  );
  await expect(reviewGenesis({ ...genesis, sealingKeys }, { cards })).rejects.toThrow("(sealing key)");
  expect(rightsBeyondCards({ ...genesis, sealingKeys }, readFounders(cards))).toEqual([
    expect.stringContaining(recipient),
  ]);
});
