import assert from "node:assert/strict";
import { test } from "node:test";
import { testService } from "destiny/testing";
import tenders from "./tenders.ts";

test("bids are sealed until the deadline, and then the lowest comes first", async () => {
  const tested = testService(tenders, { names: { acme: ["ann"], globex: ["gus"], initech: ["ida"] } });
  const [acme, globex, initech] = [tested.client("ann"), tested.client("gus"), tested.client("ida")];
  const pricesForGlobex = async () => (await globex.newest())[0].bids.map((bid) => bid.price);

  const id = await acme.open({ title: "40 pallets", minutes: 1 });
  await globex.bid({ id, price: 900 });
  await initech.bid({ id, price: 850 });
  await assert.rejects(acme.bid({ id, price: 1 }), /your own tender/);
  assert.deepEqual(await pricesForGlobex(), [900, null]);

  tested.advance(60_000);
  assert.deepEqual(await pricesForGlobex(), [850, 900]);
  await assert.rejects(globex.bid({ id, price: 800 }), /not open/);
});
