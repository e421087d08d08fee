import assert from "node:assert/strict";
import { test } from "node:test";
import { attachmentsOf, sealingOf, testService } from "destiny/testing";
import { Price, readersOfPrice } from "./model.ts";
import tenders from "./tenders.ts";

function begin() {
  const tested = testService(tenders);
  const acme = tested.user("ann", { organisation: "acme", roles: ["buyer"] });
  const globex = tested.user("gus", { organisation: "globex", roles: ["seller"] });
  const initech = tested.user("ida", { organisation: "initech", roles: ["buyer", "seller"] });
  const priceFor = (entry: string, readers = readersOfPrice("acme", "globex")) =>
    sealingOf(globex).seal(Price, 900, { entry, readers });
  return { tested, acme, globex, initech, priceFor };
}

test("only buyer and bidder read a price, and the buyer awards after closing", async () => {
  const { tested, acme, globex, initech, priceFor } = begin();
  const id = await acme.open({ title: "40 pallets", minutes: 1 });
  await globex.bid({ id, price: await priceFor(id) });

  const [{ price }] = (await initech.newest({})).entries[0].bids;
  assert.equal(await sealingOf(acme).open(Price, price, { entry: id }), 900);
  await assert.rejects(sealingOf(initech).open(Price, price, { entry: id }), { code: "FORBIDDEN" });

  assert.deepEqual((await globex.ownBid({ id })).price, price);
  await assert.rejects(initech.ownBid({ id }), /has not bid/);

  await assert.rejects(acme.award({ id, bidder: "globex" }), /only after it has closed/);
  tested.advance(60_000);
  await assert.rejects(initech.award({ id, bidder: "globex" }), /not your tender/);
  await acme.award({ id, bidder: "globex" });
  assert.equal((await globex.newest({})).entries[0].winner, "globex");
});

test("an organisation bids once, by a seller, for the right readers and in time", async () => {
  const { tested, acme, globex, priceFor } = begin();
  const id = await acme.open({ title: "A crane", minutes: 1 });
  const price = await priceFor(id);
  const hidden = await priceFor(id, [{ organisation: "globex", role: "seller" }]);

  await assert.rejects(acme.bid({ id, price }), /needs the role "seller"/);
  await assert.rejects(globex.bid({ id, price: hidden }), /must be for acme/);
  await globex.bid({ id, price });
  await assert.rejects(globex.bid({ id, price }), /Somebody at globex has already bid/);
  tested.advance(60_000);
  await assert.rejects(globex.bid({ id, price }), /has closed/);
});

test("the list has pages, and finds a title in any letter case", async () => {
  const { acme } = begin();
  for (const title of ["A Crane", "A tug", "Two cranes"]) await acme.open({ title, minutes: 1 });
  const titlesOf = (page: { entries: { title: string }[] }) => page.entries.map(({ title }) => title);

  const first = await acme.newest({ limit: 2 });
  assert.deepEqual(titlesOf(first), ["Two cranes", "A tug"]);
  assert.deepEqual(titlesOf(await acme.newest({ after: first.next })), ["A Crane"]);
  assert.deepEqual(titlesOf(await acme.newest({ search: "CRANE" })), ["Two cranes", "A Crane"]);
});

test("the buyer erases the contact person", async () => {
  const { acme, globex, initech } = begin();
  const contact = await attachmentsOf(acme).upload("Erika Example");
  const id = await acme.open({ title: "A tug", minutes: 1, contact });
  const read = () => attachmentsOf(globex).download(contact).text();

  await assert.rejects(initech.eraseContact({ id }), /not your tender/);
  assert.equal(await read(), "Erika Example");
  await acme.eraseContact({ id });
  await assert.rejects(read(), { code: "NO_ATTACHMENT" });
});
