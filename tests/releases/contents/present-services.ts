// What the services hold that have always had the rules "0.7".
import type { Connection } from "destiny";
import { expect } from "vitest";
import { filesWith } from "../../support/files-with.ts";
import { done, type Samples } from "../../support/releases/samples.ts";
import {
  entriesOf,
  hashOf,
  POLLING,
  type Scene,
  sorted,
  summaryOf,
  sumOf,
  take,
  type Untyped,
} from "./scene.ts";
import { expectReplayed } from "./stores.ts";

export async function checkBooks(scene: Scene): Promise<void> {
  const { sample, state } = scene;
  const books = await scene.definition("books.mjs");
  const db = await scene.connectUser("acme.issuer", "ann", "clerk");
  const service = books(db);
  const all = await entriesOf(service, { name: "invoices" });
  expect(summaryOf(all)).toEqual(state.invoices);
  const byPayment = sorted(all, ([[customer], { paidOn }]) => [customer, paidOn]);
  expect(await entriesOf(service, { name: "invoices", index: "byPayment" })).toEqual(byPayment);
  const totals = await service.totals({ name: "invoices", fields: ["cents", "kilos"] });
  expect(totals).toEqual([all.length, sumOf(all, "cents"), sumOf(all, "kilos")]);
  expect([await entriesOf(service, { name: "notes" }), await service.me()]).toEqual([
    state.notes,
    sample.users.ann,
  ]);
  const revoked = scene.connectUser("acme.issuer", "rob", "clerk").then((rob) => books(rob).me());
  await expect(revoked).rejects.toMatchObject({ code: "REVOKED" });
  if (scene.isRestored) return;
  const events = await take(db.events(books), sample.events.length);
  expect(events.map(({ data, cursor }) => [data, cursor])).toEqual(sample.events);
  const { executed } = sample.import;
  expect(await service.totals({ name: "loaded", fields: ["times"] })).toEqual([executed, executed]);
}

function connectBuyer(scene: Scene): Promise<Connection> {
  return scene.connectUser("keys/acme/issuer.key", "ann", "buyer", "keys/acme/sealing.key");
}

/** Compares collections with `contents.json`, and opens each sealed price and each attachment. */
async function checkSealed(
  scene: Scene,
  db: Connection,
  program: Untyped,
  names: readonly string[],
): Promise<void> {
  const { sample, state } = scene;
  const service = program.default(db);
  for (const name of names)
    expect(summaryOf(await entriesOf(service, { name, limit: 100 })), name).toEqual(state[name]);
  for (const [entry, { price, pallets, number = pallets }] of await entriesOf(service, {
    name: "bids",
    limit: 100,
  }))
    expect(await db.open(program.Price, price, { entry }), entry).toBe(100 + ((number * 7_919) % 9_000));
  for (const [id, { file }] of await entriesOf(service, { name: "papers" })) {
    const fetched = await db
      .download(file)
      .bytes()
      .then(hashOf, ({ code }) => code);
    expect(fetched, id).toBe(state.erased.includes(id) ? "NO_ATTACHMENT" : sample.contents[id]);
  }
  // Replica 2 was down during that erasure.
  if (!scene.isRestored)
    await expect
      .poll(() => filesWith("of the paper erased-late\n", `${scene.directory}/replica-2`), POLLING)
      .toEqual([]);
  expect(await service.spin(sample.spin.low)).toBe(sample.spin.length);
  // The limit of 0.8.0 was that of level 8, whose prices are higher.
  const tooMany = sample.spin.high * (scene.samples.version === "0.8.0" ? 4 : 1);
  await expect(service.spin(tooMany)).rejects.toThrow("units of work");
}

export async function checkTenders(scene: Scene): Promise<void> {
  await checkSealed(scene, await connectBuyer(scene), await scene.samples.load("tenders.mjs"), [
    "bids",
    "papers",
    "payments",
  ]);
  await expect(scene.connect("keys/dune/client.key").then((db) => db.get("a"))).rejects.toMatchObject({
    code: "NOT_ADMITTED",
  });
}

export async function checkMarket(scene: Scene): Promise<void> {
  const { sample, state } = scene;
  const program = await scene.samples.load("market.mjs");
  const db = await connectBuyer(scene);
  await checkSealed(scene, db, program, ["lines", "bids", "papers", "notes"]);
  const service = program.default(db);
  const lines = await entriesOf(service, { name: "lines" });
  expect(await entriesOf(service, { name: "lines", index: "byAmount" })).toEqual(
    sorted(lines, ([, { cents }]) => [cents]),
  );
  expect([await service.totals({}), await service.me()]).toEqual([
    [lines.length, sumOf(lines, "cents")],
    sample.ann,
  ]);
  const events = await take(db.events(program.default), state.events.ann.count);
  expect(state.events.ann).toMatchObject(
    summaryOf(events.map(({ type, data, version }) => [type, data, version])),
  );
  expect([await service.callOff("century"), await service.callOff("cancelled")]).toEqual([true, false]);
  await expectReplayed(
    program.default(db, { idempotencyKey: "of-user" }).note("once"),
    sample.once.user,
    sample.once.until,
  );
}

/** The command of `destiny` that corrects the duplicate for which the upgrade of the depot waits. */
export async function correctionOfDepot({ load, contents }: Samples, directory: string): Promise<string[]> {
  const { twin } = contents["depot-destiny-3"];
  const { itemOf } = await load("depot.mjs");
  return ["call", "put", JSON.stringify([twin, itemOf(twin)]), "--dir", directory];
}

/** The export is from the middle of the preparation, and a restore drops the pending change. */
export async function checkDepot(scene: Scene): Promise<void> {
  const { default: depot, itemOf } = await scene.samples.load("depot.mjs");
  if (scene.isRestored) {
    await done(...(await correctionOfDepot(scene.samples, scene.directory)));
    await done("upgrade", "--dir", scene.directory, "--program", scene.samples.at("versions/depot-2.json"));
  }
  const service = depot(await scene.connect());
  const all = Array.from({ length: scene.state.items }, (_, number) => [number, itemOf(number)]);
  expect(await entriesOf(service, { index: "byCode", limit: 1_000 })).toEqual(
    sorted(all, ([, { code }]) => [code]),
  );
  expect(await service.pieces({})).toBe(sumOf(all, "pieces"));
}
