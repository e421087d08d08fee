// This version opens what 0.8.0 wrote: organisations, sealed values, attachments, and an upgrade that waits for a duplicate.
import { createHash, randomBytes } from "node:crypto";
import { pathToFileURL } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { type Connection, connect, openIssuer, verifyDisclosure, verifyReceipt } from "destiny";
import { loadVersion } from "destiny/testing";
import { expect, onTestFinished, test } from "vitest";
import { filesWith } from "../support/files-with.ts";
import { done, releaseOf, withCluster } from "../support/releases/released-samples.ts";

const TENDERS = "tenders-dqpbft-4";
const DEPOT = "depot-destiny-3";
const PATIENT = { timeoutMillis: 120_000 };
const POLLING = { timeout: PATIENT.timeoutMillis, interval: 300 };
const { at, read, connectAs, contents } = await releaseOf("0.8.0");
const sample = contents[TENDERS];
const program = at("versions/tenders-3.json");
const load = (name: string) => import(pathToFileURL(at(name)).href);
const { default: tenders, Price } = await load("tenders.mjs");
const digestOf = (data: string | Uint8Array): string => createHash("sha256").update(data).digest("hex");

/** Connects a buyer of the organisation acme, who has its sealing keys. */
async function connectBuyer(directory: string): Promise<Connection> {
  const key = randomBytes(32);
  const issuer = await openIssuer(at("keys/acme/issuer.key"), `${directory}/client.json`, PATIENT);
  const terms = { subject: "ann", key: publicKeyOf(key), roles: ["buyer"], validMillis: 3_600_000 };
  const certificate = await issuer.certify(terms);
  const db = await connect(directory, {
    key,
    certificate,
    sealingKey: at("keys/acme/sealing.key"),
    ...PATIENT,
  });
  onTestFinished(() => db.close());
  return db;
}

/** Compares the collections with a part of `contents.json`, and opens every price and attachment. */
async function checkTenders(db: Connection, expected: typeof sample): Promise<void> {
  const entriesOf = async (name: string) => {
    const found: typeof sample = [];
    for (let page = { more: true, next: undefined, entries: [] }; page.more; found.push(...page.entries))
      page = await tenders(db).page({ name, limit: 100, after: page.next });
    expect({ count: found.length, digest: digestOf(JSON.stringify(found)) }, name).toEqual(expected[name]);
    return found;
  };
  await entriesOf("payments");
  for (const [entry, { price, pallets }] of await entriesOf("bids"))
    expect(await db.open(Price, price, { entry }), entry).toBe(100 + ((pallets * 7919) % 9000));
  for (const [id, { file }] of await entriesOf("papers")) {
    const download = db.download(file).bytes();
    if (expected.erased.includes(id)) await expect(download).rejects.toMatchObject({ code: "NO_ATTACHMENT" });
    else expect(digestOf(await download), id).toBe(sample.contents[id]);
  }
  expect(await tenders(db).spin(sample.spin.low)).toBe(sample.spin.length);
}

test.for([sample.first, TENDERS])("the receipts and the disclosures hold for %s", async (cluster) => {
  for (const [file, expected] of Object.entries<object>(sample.receipts)) {
    const found = await verifyReceipt(read(file), at(cluster));
    expect({ ...found, args: digestOf(JSON.stringify(found.args)) }).toMatchObject(expected);
  }
  for (const [file, expected] of Object.entries<object>(sample.disclosures))
    expect(await verifyDisclosure(read(file), at(cluster))).toMatchObject(expected);
});

test("the cluster opens whole, keeps its data in a raise, and its history continues", async () => {
  const directory = at(TENDERS);
  const history = at("tenders-history");
  const copiesOfErased = () => filesWith("of the paper erased-late\n", `${directory}/replica-2`);
  expect(copiesOfErased()).not.toEqual([]);
  await withCluster(directory, program, async () => {
    const db = await connectBuyer(directory);
    await checkTenders(db, sample);
    await expect(tenders(db).spin(sample.spin.high)).rejects.toThrow("units of work");
    await expect.poll(copiesOfErased, POLLING).toEqual([]);
    const organisations = await done("organisations", "list", "--dir", directory, "--json");
    expect(JSON.parse(organisations)).toMatchObject(sample.organisations);

    const approvals = ["birch", "cedar", "elm"].flatMap((name) => ["--key", at(`keys/${name}/admin.key`)]);
    const client = ["--client-key", at("keys/fir/client.key")];
    const raised = await done("upgrade", "--dir", directory, ...approvals, ...client);
    expect(raised).toContain(`8 -> ${NEWEST_FEATURE_LEVEL}`);
    await checkTenders(db, sample);
    const reader = ["--dir", directory, "--key", at("auditor.key")];
    await done("follow", ...reader, "--out", history, "--once", "--deadline=120");
  });
  const code = ["--allow-code", "approved"];
  const audit = JSON.parse(await done("audit", history, "--connect", at(sample.first), ...code, "--json"));
  expect(audit.holdsThrough).toBeGreaterThan(sample.executed);
});

test("the export is restored with its attachments", async () => {
  const origin = ["--from", at("tenders.destiny"), "--cluster", at(`${TENDERS}/client.json`)];
  await done("init", ...origin, "--program", program, "-n", "3", "--dir", at("restored"));
  await withCluster(at("restored"), program, async () =>
    checkTenders(await connectBuyer(at("restored")), sample.export),
  );
});

test("the waiting upgrade ends when its duplicate is corrected, with whole indexes and sums", async () => {
  const { twin, items } = contents[DEPOT];
  const { default: depot, itemOf } = await load("depot.mjs");
  const all: { pieces: number }[] = Array.from({ length: items }, (_, number) => itemOf(number));
  await withCluster(at(DEPOT), at("versions/depot-2.json"), async () => {
    const db = await connectAs(at(DEPOT), `${DEPOT}/client.key`);
    await expect(depot(db).pieces({})).rejects.toMatchObject({ code: "OTHER_VERSION" });
    const first: typeof depot = await loadVersion(at("versions/depot-1.json"));
    await first(db).put([twin, all[twin]]);
    await expect
      .poll(() => depot(db).pieces({}), POLLING)
      .toBe(all.reduce((sum, item) => sum + item.pieces, 0));
    const { entries } = await depot(db).page({ index: "byCode", equals: `C${twin}` });
    expect(entries).toEqual([[twin, all[twin]]]);
  });
});
