// This version opens what 0.7.0 wrote: version files, collections in key order, certified users, and a move that was interrupted.
import { createHash } from "node:crypto";
import { pathToFileURL } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { connect, openIssuer, verifyProof, verifyReceipt } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { done, releaseOf, withCluster } from "../support/releases/released-samples.ts";

const BOOKS = "books-destiny-3";
const STOCK = "stock-dqpbft-4";
const { at, read, connectAs, contents } = await releaseOf("0.7.0");
const sample = contents[BOOKS];
const program = at("versions/books-2.json");
const timeoutMillis = 120_000;
const validMillis = 3_600_000;
const load = (name: string) => import(pathToFileURL(at(name)).href);

/** The sample's certificates expire, so the user gets a new one. */
async function booksOf(directory: string, subject: string) {
  const { newKey, signerOf } = await load("sign-in.mjs");
  const key = signerOf(newKey());
  const issuer = await openIssuer(at("acme.issuer"), `${directory}/client.json`, { timeoutMillis });
  const certificate = await issuer.certify({ subject, key: key.publicKey, roles: ["clerk"], validMillis });
  const db = await connect(directory, { key, certificate, timeoutMillis });
  onTestFinished(() => db.close());
  return (await load("books.mjs")).default(db);
}

async function checkBooks(directory: string, expected: { invoices: object; notes: object }): Promise<void> {
  const books = await booksOf(directory, "ann");
  const found: [unknown, { cents: number }][] = [];
  for (let page = { more: true, next: undefined, entries: [] }; page.more; found.push(...page.entries))
    page = await books.page({ name: "invoices", limit: 1_000, after: page.next });
  const digest = createHash("sha256").update(JSON.stringify(found)).digest("hex");
  expect({ count: found.length, digest }).toEqual(expected.invoices);
  const cents = found.reduce((sum, [, invoice]) => sum + invoice.cents, 0);
  expect(await books.totals({ name: "invoices", fields: ["cents"] })).toEqual([found.length, cents]);
  expect((await books.page({ name: "notes" })).entries).toEqual(expected.notes);
  expect(await books.me()).toEqual(sample.users.ann);
  // Only the realm counts a call's steps.
  await expect(books.spin(100_000_000)).rejects.toThrow("limit");
  await expect(booksOf(directory, "rob").then((rob) => rob.me())).rejects.toMatchObject({ code: "REVOKED" });
}

test.for([sample.first, BOOKS])("the receipts and the proof hold for %s", async (cluster) => {
  for (const [file, expected] of Object.entries<object>(sample.receipts))
    expect(await verifyReceipt(read(file), at(cluster))).toMatchObject(expected);
  const proof = read("books-proof.json");
  expect(await verifyProof(proof, at(cluster))).toBe(true);
  expect(await verifyProof({ ...proof, value: "changed" }, at(cluster))).toBe(false);
});

test("the cluster opens whole, keeps its data and its realm in a raise, and its history continues", async () => {
  const directory = at(BOOKS);
  const history = at("books-history");
  await withCluster(directory, program, async () => {
    await checkBooks(directory, sample);
    expect(await done("upgrade", "--dir", directory)).toContain(`7 -> ${NEWEST_FEATURE_LEVEL}`);
    await checkBooks(directory, sample);
    const reader = ["--dir", directory, "--key", at("auditor.key")];
    await done("follow", ...reader, "--out", history, "--once", "--deadline=120");
  });
  const code = ["--allow-code", sample.digests.join()];
  const audit = JSON.parse(await done("audit", history, "--connect", at(sample.first), ...code, "--json"));
  expect(audit.holdsThrough).toBeGreaterThan(sample.executed);
});

test("the export is restored whole", async () => {
  const origin = ["--from", at("books.destiny"), "--cluster", at(`${BOOKS}/client.json`)];
  await done("init", ...origin, "--program", program, "-n", "3", "--dir", at("restored"));
  await withCluster(at("restored"), program, () => checkBooks(at("restored"), sample.export));
});

/** Runs the stock's commands on plain maps, and returns what the query `totals` must answer. */
async function totalsAfter(shifts: number): Promise<unknown[]> {
  const { commands, COUNT } = await load("stock-1.mjs");
  const model = { items: new Map<string, { pieces: number }>(), shifts: new Map() };
  for (let from = 0; from < COUNT; from += 1_000) commands.fill(model, from);
  while (model.shifts.size < shifts) commands.shift(model);
  const pieces = [...model.items.values()].reduce((sum, item) => sum + item.pieces, 0);
  return [model.items.size, pieces, expect.any(Number)];
}

test("the interrupted move ends with all entries", { tags: ["soak"] }, async () => {
  await withCluster(at(STOCK), at("stock-2.mjs"), async () => {
    const stock = (await load("stock-2.mjs")).default(await connectAs(at(STOCK), `${STOCK}/client.key`));
    const shifts = await stock.shift();
    expect(shifts).toBeGreaterThan(contents[STOCK].shifts);
    // The sample holds one unanswered shift, which may execute before or after this test's shift.
    const maxShifts = contents[STOCK].shifts + 2;
    expect(shifts).toBeLessThanOrEqual(maxShifts);
    await expect
      .poll(() => stock.totals(0), { timeout: timeoutMillis, interval: 500 })
      .toBeOneOf([await totalsAfter(shifts), await totalsAfter(maxShifts)]);
  });
});
