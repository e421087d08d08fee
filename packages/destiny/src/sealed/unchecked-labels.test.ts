import { describe, expect, test } from "vitest";
import { z } from "zod";
import {
  type CommandContext,
  collection,
  command,
  defineService,
  internal,
  sealed,
  sealedAttachment,
} from "../index.ts";
import { attachmentsOf, sealingOf, testService } from "../testing.ts";

const Price = sealed("price", z.int());
const Offer = sealedAttachment("offer");
const label = { entry: "7", readers: [{ organisation: "acme" }] };
const Bid = z.object({ price: Price, other: z.optional(Price) });
const UNCHECKED = "bid keeps a sealed price whose label it has not checked: call require(";

type Row = { list: unknown[] };
type Body = (row: Row, bid: z.infer<typeof Bid>, context: CommandContext) => unknown;
const later = internal(() => null);

/** Each form of state, with one row that a command changes in place. */
const FORMS = {
  collections: (body: Body) =>
    defineService({
      name: "bids",
      collections: { rows: collection<Row>() },
      initial: ({ rows }) => rows.set("a", { list: [] }),
      commands: {
        later,
        bid: command(Bid, ({ rows }, bid, context) => body(rows.get("a") as Row, bid, context)),
      },
      queries: { size: ({ rows }) => rows.get("a")?.list.length },
    }),
  plain: (body: Body, custom = {}) =>
    defineService({
      name: "bids",
      initial: (): Row => ({ list: [] }),
      ...custom,
      commands: { later, bid: command(Bid, (row, bid, context) => body(row, bid, context)) },
      queries: { size: ({ list }) => list.length },
    }),
  custom: (body: Body) =>
    FORMS.plain(body, {
      snapshot: (row: Row) => new TextEncoder().encode(JSON.stringify(row)).reverse(),
      restore: (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(bytes.toReversed())),
    }),
};

describe.each(["collections", "plain", "custom"] as const)("%s", (form) => {
  async function open(body: Body) {
    const tested = testService(FORMS[form](body) as ReturnType<typeof FORMS.plain>, { realm: false });
    const ann = tested.user("ann", { organisation: "acme" });
    const seal = () => sealingOf(ann).seal(Price, 900, label);
    return { tested, ann, bid: { price: await seal(), other: await seal() } };
  }

  test.each<[string, Body]>([
    ["stores", ({ list }, { price }) => list.push(price)],
    ["stores a copy of", ({ list }, { price }) => list.push({ deep: [{ ...price }] })],
    ["stores the JSON of", ({ list }, { price }) => list.push(JSON.stringify(price))],
    ["emits", (_, { price }, { emit }) => emit("bid", price)],
    ["schedules", (_, { price }, { schedule }) => schedule(1, "later", price)],
    [
      "checks one and stores another",
      ({ list }, { price, other }) => {
        Price.require(price, label);
        list.push(other);
      },
    ],
    [
      "ignores a failed check of",
      ({ list }, { price }) => {
        try {
          Price.require(price, { entry: "8" });
        } catch {
          list.push(price);
        }
      },
    ],
  ])("a command that %s an unchecked argument fails, and changes nothing", async (_, body) => {
    const { tested, ann, bid } = await open(body);
    await expect(ann.bid(bid)).rejects.toThrow(UNCHECKED);
    expect([await ann.size(), tested.events, tested.advance(1_000)]).toEqual([0, [], []]);
  });

  test("the check may follow the write, and may be of a copy", async () => {
    const { ann, bid } = await open(({ list }, { price }) => {
      list.push(price);
      Price.require({ ...price }, label);
    });
    await ann.bid({ price: bid.price });
    expect(await ann.size()).toBe(1);
  });

  test("a command that keeps no sealed argument needs no check", async () => {
    const { ann, bid } = await open(({ list }, { price }, { emit }) => {
      emit("late", price.entry);
      // No search can tell what a service's own snapshot holds.
      if (form !== "custom") list.push(price.writer);
      return price;
    });
    expect(await ann.bid(bid)).toEqual(bid.price);
  });
});

test("a sealed attachment and a grant need the check too, which addReaders makes for a grant", async () => {
  const tested = testService(
    defineService({
      name: "offers",
      attachments: { mayDownload: () => true },
      collections: { rows: collection<unknown>() },
      commands: {
        asKey: command(Offer, ({ rows }, file) => rows.set(file.attachment, true)),
        checked: command(Offer, ({ rows }, file) => {
          Offer.require(file, label);
          rows.set("offer", file);
        }),
        keepGrant: command(Price.grant, ({ rows }, grant) => rows.set("grant", grant)),
        share: command(z.tuple([Price, Price.grant]), ({ rows }, [price, grant]) => {
          Price.require(price, label);
          rows.set("price", Price.addReaders(price, grant));
        }),
      },
    }),
  );
  const ann = tested.user("ann", { organisation: "acme" });
  const file = await attachmentsOf(ann).upload("900", { seal: { as: Offer, ...label } });
  await expect(ann.asKey(file)).rejects.toThrow("asKey keeps a sealed offer whose label");
  await ann.checked(file);

  const price = await sealingOf(ann).seal(Price, 900, label);
  const grant = await sealingOf(ann).grant(Price, price, label);
  await expect(ann.keepGrant(grant)).rejects.toThrow("keeps a sealed price:grant");
  await ann.share([price, grant]);
});
