// Each shape of a plain value, from each kind of client.
import { DeadlineError, ReadRefusedError } from "@destiny/client/client-errors";
import { checksOf, type ServiceChecks } from "@destiny/client/sealed/service-checks";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { withVersion } from "@destiny/core/service/interface/version-tag";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { scope, type } from "arktype";
import { type as type2 } from "arktype-2";
import * as v from "valibot";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { Connection } from "../connection.ts";
import {
  attachment,
  command,
  defineService,
  internal,
  query,
  type StandardSchema,
  sealed,
  sealedAttachment,
} from "../index.ts";
import { attachmentsOf, testService } from "../testing.ts";
import type { Transport } from "../transport.ts";
import { CallGuard } from "./call-guard.ts";

const Price = sealed("price", z.int());
const readers = [{ organisation: "acme" }];
const price = { name: "price", entry: "7", writer: "acme", readers, sealed: btoa("age-encryption.org/v1") };
const file = { attachment: "a".repeat(64), size: 1, type: "text/plain" };
const TEXT = '{"price":900}';
const Lot = z.object({ price: z.optional(Price) });
const VLot = v.object({ price: v.optional(Price) });
const ArkLot = type({ "price?": Price });
const Tree: z.ZodType = z.object({ price: z.optional(Price), parts: z.lazy(() => z.array(Tree)) });
const VTree: v.GenericSchema = v.object({ price: v.optional(Price), parts: v.array(v.lazy(() => VTree)) });
const ArkTree = scope({ tree: { "price?": type(Price), parts: "tree[]" } }).export().tree;
const Mixed: z.ZodType = z.object({
  price: z.optional(Price),
  parts: z.array(z.union([z.string(), z.object({ note: z.string() }), z.lazy(() => Mixed)])),
});
const Taken = attachment({ taken: true });
const TakenTree: z.ZodType = z.object({ old: z.optional(Taken), parts: z.lazy(() => z.array(TakenTree)) });
const deep = (leaf: unknown) => ({ parts: [{ parts: [] }, { parts: [{ parts: [leaf] }] }] });
const TREES = [
  [deep({ price, parts: [] })],
  [deep({ price: 900, parts: [] }), deep(900), deep({ parts: TEXT })],
] as const;
const LOTS = [
  [{}, { lots: [{}, { price }] }],
  [900, TEXT, { lots: TEXT }, { lots: [900] }, { lots: [{ price: 900 }] }],
] as const;

type Shape = readonly [
  name: string,
  schema: StandardSchema,
  good: readonly unknown[],
  bad: readonly unknown[],
];

const SHAPES: readonly Shape[] = [
  ["the whole argument", Price, [price], [900, JSON.stringify(price), [price], { ...price, plain: 900 }]],
  ["an optional member", Lot, [{}, { price }], [900, TEXT, true, { price: 900 }, { price: [900] }]],
  ["a loose object", Lot.loose(), [{ a: 900 }], [900, [900], { price: 900 }]],
  ["a list of Zod", z.object({ lots: z.array(Lot).optional() }), ...LOTS],
  ["a list of Valibot", v.object({ lots: v.optional(v.array(VLot)) }), ...LOTS],
  ["a list of ArkType", type({ "lots?": ArkLot.array() }), ...LOTS],
  ["a list of ArkType 2", type2({ "lots?": type2({ "price?": Price }).array() }), ...LOTS],
  ["a record", z.record(z.string(), Lot), [{ a: { price } }], [TEXT, { price: 900 }, { a: { price: 900 } }]],
  ["a record of Valibot", v.record(v.string(), v.nullable(Price)), [{ a: null }], [900, { a: 900 }]],
  ["a record of ArkType", type({ "[string]": ArkLot }), [{ a: {} }], [900, { price: 900 }]],
  ["a tuple", z.tuple([z.string(), Lot]), [["a", {}]], [TEXT, ["a", 900], ["a", { price: 900 }]]],
  ["a tuple of ArkType", type(["string", ArkLot]), [["a", {}]], [TEXT, ["a", 900]]],
  ["a union", z.union([z.enum(["none"]), z.literal(0), Lot]), ["none", 0, {}], ["900", 900]],
  [
    "a union of Valibot",
    v.union([v.picklist(["none"]), v.literal(0), v.boolean(), VLot]),
    ["none", 0, true],
    ["900", 900],
  ],
  ["a union of ArkType", ArkLot.or("'none' | boolean"), ["none", true, {}], ["900", 900]],
  [
    "a union with a record",
    z.union([z.object({ a: Lot }), z.record(z.string(), z.int())]),
    [{ a: 1 }],
    [900],
  ],
  [
    "an intersection",
    z.intersection(Lot, z.object({ id: z.string() })),
    [{ id: "7" }],
    [900, { id: "7", price: 900 }],
  ],
  ["a conversion", Lot.transform((lot) => lot).pipe(z.any()), [{ price }], [900, { price: 900 }]],
  [
    "a pipe of Valibot",
    v.pipe(
      VLot,
      v.transform((lot) => lot),
      v.any(),
    ),
    [{ price }],
    [900, { price: 900 }],
  ],
  [
    "JSON text",
    z
      .string()
      .transform((text) => JSON.parse(text))
      .pipe(Lot),
    [JSON.stringify({ price })],
    [900, { price: 900 }],
  ],
  ["a recursive schema of Zod", Tree, ...TREES],
  ["a recursive schema of Valibot", VTree, ...TREES],
  ["a recursive schema of ArkType", ArkTree, ...TREES],
  [
    "a recursive member",
    z.object({ tree: Tree }),
    [{ tree: deep({ parts: [] }) }],
    [{ tree: deep({ price: 900, parts: [] }) }],
  ],
  [
    "a recursive union",
    Mixed,
    [deep("a"), deep({ note: "a" })],
    [deep(900), deep({ price: 900, parts: [] })],
  ],
  [
    "an object with a tree of taken references",
    z.object({ tree: TakenTree, price: Price }),
    [{ tree: deep({ old: file, parts: [] }), price }],
    [{ tree: { parts: [] }, price: 900 }],
  ],
  ["an attachment", attachment(), [file], ["Ann", { ...file, text: "Ann" }, { ...file, label: "Ann" }]],
];

function serviceOf(schema: StandardSchema | undefined, version = 1) {
  const run = (_state: object, _argument: unknown) => 1;
  return defineService({
    name: "lots",
    version,
    initial: () => ({}),
    commands: { bid: schema ? command(schema, run) : run, record: internal(Price, run) },
    queries: { ask: schema ? query(schema, run) : run },
  });
}

type Lots = ReturnType<typeof serviceOf>;
const untyped = serviceOf(undefined);
/** No time passes. */
const STILL = {
  runningMillis: () => 0,
  inBackground: () => ({ stop: () => undefined }),
  Countdown: class {
    stop = () => undefined;
  },
} as never;
const SENT = new Error("sent");

/** A connection whose calls fail with {@link SENT} when they leave. */
function connectionTo(read: () => Promise<ServiceChecks>, isGuarded = true): Connection {
  const transport: Transport = {
    id: "",
    events: {} as never,
    execute: () => Promise.reject(SENT),
    subscriptions: {
      subscribe(_, subscriber) {
        queueMicrotask(() => subscriber.end(SENT));
        return () => undefined;
      },
      catchUp: async () => undefined,
    },
    sealing: { checks: read } as never,
    close: async () => undefined,
  };
  const guard = new CallGuard(transport, {
    timing: STILL,
    line: STILL,
    timeoutMillis: 9_000,
    epoch: () => 0,
    read,
  });
  return new Connection(
    isGuarded ? { ...transport, execute: guard.execute, subscriptions: guard } : transport,
  );
}

const checksOver = (service: Lots) =>
  JSON.parse(JSON.stringify({ ...checksOf(service), version: service.version }));
const to = (service: Lots) => connectionTo(async () => checksOver(service));
/** As at a cluster with plain replies, which describes nothing. */
const blind = () => connectionTo(async () => ({ functions: [] }), false);
const first = (live: AsyncIterable<unknown>) => live[Symbol.asyncIterator]().next();

/** Calls through a gateway, and rejects with its message unless the call has reached the service. */
async function gatewayOf(service: { create(): Service }) {
  const result = new TextEncoder().encode("1");
  const bed = await GatewayBed.open({
    service: service.create(),
    events: [],
    execute: () => ({ ok: true, result }),
  });
  onTestFinished(() => bed.close());
  return async (name: string, argument: unknown, version?: string): Promise<void> => {
    const answer = await bed.ask(
      `POST /call/${name}`,
      JSON.stringify(argument),
      version ? { "Destiny-Version": version } : {},
    );
    if (answer.status !== 200) throw new Error(Object(answer).message);
  };
}

const CLIENTS: Record<string, (service: Lots, argument: unknown) => unknown> = {
  "a command": (service, argument) => service(blind()).bid(argument),
  "a query": (service, argument) => service(blind()).ask(argument),
  "a live query": (service, argument) => first(blind().live(service).ask(argument)),
  "a query with a cursor": (service, argument) => blind().withCursor(service).ask(argument),
  "the encoder": (service, argument) => service.command("bid", argument),
  "a command without the schema": (service, argument) => untyped(to(service)).bid(argument),
  "a live query without the schema": (service, argument) => first(to(service).live(untyped).ask(argument)),
  "a cursor without the schema": (service, argument) => to(service).withCursor(untyped).ask(argument),
  "checkSealed, as in destiny call": (service, argument) => to(service).checkSealed("bid", argument),
};

async function fateOf(call: () => unknown): Promise<string> {
  try {
    await call();
    return "sent";
  } catch (error) {
    const { message } = error as Error;
    return /Nothing was sent|The call was not sent/.test(message) ? "held back" : message;
  }
}

describe.each(SHAPES)("in %s", (_, schema, good, bad) => {
  const service = serviceOf(schema);

  test("every client holds back a plain value, and sends what the service takes", async () => {
    const gateway = await gatewayOf(service);
    const clients: typeof CLIENTS = { ...CLIENTS, "a gateway": (_, argument) => gateway("bid", argument) };
    for (const [client, send] of Object.entries(clients))
      for (const argument of [...good, ...bad]) {
        const label = `${client}: ${JSON.stringify(argument)}`;
        const expected = good.includes(argument) ? "sent" : "held back";
        expect(await fateOf(() => send(service, argument)), label).toBe(expected);
      }
  });
});

test("a taken reference before a sealed place does not hide an unknown member", async () => {
  const service = serviceOf(z.object({ old: Taken, price: z.optional(Price) }));
  expect(await fateOf(() => service.command("bid", { old: file, prize: 900 }))).toBe("held back");
});

test("a further argument and an unknown function are held back", async () => {
  const service = serviceOf(Price);
  expect(() => service.command("bid", ...([price, 900] as unknown as [unknown]))).toThrow(
    "one argument. Nothing",
  );
  for (const call of [
    ["bid", price, 900],
    ["bit", 900],
    ["record", 900],
  ]) {
    const body = withVersion(new TextEncoder().encode(JSON.stringify(call)), "1");
    const prepare = () => ({ bytes: encodeOperation(OperationKind.Command, body) });
    expect(await fateOf(() => to(service).execute(prepare, { encoding: "json", decode: String }))).toBe(
      "held back",
    );
  }
  const gateway = await gatewayOf(service);
  for (const name of ["bit", "record"])
    await expect(gateway(name, 900, "2")).rejects.toThrow("This gateway has received the argument");
});

test("a client of the version before the sealing holds back its plain value, and sends other calls", async () => {
  const before = serviceOf(z.any());
  const next = serviceOf(z.object({ price: Price }), 2);
  expect(await fateOf(() => before(to(next)).bid({ price: 900 }))).toBe("held back");
  expect(await fateOf(() => before(to(next)).bid({ cost: price }))).toBe("sent");
  const tested = testService(before);
  tested.upgrade(next);
  expect(await fateOf(() => tested.client("ann").bid({ price: 900 }))).toBe("held back");
});

test("a gateway checks a function that only an earlier version has", async () => {
  const previous = serviceOf(Price);
  const next = defineService({
    name: "lots",
    version: 2,
    previous,
    initial: () => ({}),
    commands: {},
  });
  const gateway = await gatewayOf(next);
  await expect(gateway("bid", 900, "1")).rejects.toThrow("This gateway has received the argument");
});

test("a connection reads the places once, again before it refuses, and sends nothing without them", async () => {
  const read = vi.fn(async (): Promise<ServiceChecks> => checksOver(serviceOf(Price)));
  read.mockRejectedValueOnce(new DeadlineError("late", false));
  const calls = untyped(connectionTo(read));
  await expect(calls.bid(900)).rejects.toMatchObject({ code: "TIMEOUT", mayHaveExecuted: false });
  expect(await Promise.all([price, 900].map((each) => fateOf(() => calls.bid(each))))).toEqual([
    "sent",
    "held back",
  ]);
  expect(await fateOf(() => calls.bid(price))).toBe("sent");
  expect(read).toHaveBeenCalledTimes(2);
  read.mockResolvedValue(checksOver(untyped));
  expect(await fateOf(() => calls.bid(900))).toBe("sent");
});

test("a connection whose key was refused checks its calls once the key is admitted", async () => {
  const read = vi.fn(async (): Promise<ServiceChecks> => checksOver(serviceOf(Price)));
  read.mockRejectedValueOnce(new ReadRefusedError(ReadRefusal.Forbidden));
  const calls = untyped(connectionTo(read));
  expect(await fateOf(() => calls.bid(price))).toBe("sent");
  expect(await fateOf(() => calls.bid(900))).toBe("held back");
});

describe("uploads", () => {
  const Offer = sealedAttachment("offer", { maxBytes: 10 });
  const Image = attachment({ maxBytes: 3, types: ["image/*"] });
  const seal = { as: Offer, entry: "7", readers };
  const open = (commands: object) => {
    const mayUpload = vi.fn(() => true);
    const offer = command(Offer, () => 1);
    const definition = {
      name: "papers",
      initial: () => ({}),
      attachments: { mayUpload },
    } as const;
    const ann = testService(defineService({ ...definition, commands: { offer, ...commands } }), {
      realm: false,
    }).client("ann");
    return { ann, db: attachmentsOf(ann), mayUpload };
  };

  test("one that no command could take is not announced", async () => {
    const { db, mayUpload } = open({
      show: command(type({ images: type(Image).array(), note: "unknown" }), () => 1),
      note: command(z.object({ id: z.string().refine(Boolean), lot: Tree }), () => 1),
      close: (_state: object, _argument: unknown) => 1,
      expire: internal(attachment(), () => 1),
    });
    const image = { type: "image/png", plain: true };
    for (const [upload, cause] of [
      [() => db.upload("abc", { type: "image/png" }), "must say which kind it is"],
      [() => db.upload("abc", { type: "image/png", plain: false }), "must say which kind it is"],
      [() => open({}).db.upload("x", { plain: true }), "is not sealed, only an attachment sealed as offer"],
      [() => db.upload("x", { plain: true }), "of the type text/plain, only image/*"],
      [() => db.upload("four", image), "more than 3 bytes"],
      [() => db.upload(new Blob(["four"]).stream(), image), "more than 3 bytes"],
      [() => db.upload("x", { seal: { ...seal, as: "ofer" } }), "sealed as ofer"],
      [() => db.upload("x".repeat(20_000), { seal }), "more than 18442 bytes"],
    ] as const) {
      const error = await upload().catch((thrown) => thrown);
      expect(error).toMatchObject({ code: "BAD_ARGUMENT", message: expect.stringContaining(cause) });
      expect(error.message).toContain("Nothing was sent");
    }
    await expect(db.upload("x", { seal, plain: true })).rejects.toThrow("either sealed or plain");
    expect(mayUpload).not.toHaveBeenCalled();
    await db.upload("abc", image);
    await db.upload("ten bytes.", { seal });
  });

  test("a plain place takes sealed bytes whose label the program keeps elsewhere", async () => {
    const { ann, db } = open({ add: command(attachment(), () => 1) });
    const { label: _, ...reference } = await db.upload("x", { seal: { ...seal, as: "draft" } });
    expect(await Object(ann).add(reference)).toBe(1);
  });

  const Inner = z.object({ file: attachment() });
  test.each<[string, StandardSchema]>([
    ["another library", { "~standard": { ...Inner["~standard"], vendor: "other" }, pipe: String } as never],
    ["a conversion", z.unknown().transform((given) => Inner.parse(given))],
    ["a refinement", z.looseObject({}).refine((given) => Inner.safeParse(given).success)],
    [
      "a check of Valibot",
      v.pipe(
        v.unknown(),
        v.check((given) => Inner.safeParse(given).success),
      ),
    ],
    ["Zod within ArkType", type(Inner)],
  ])("a command with %s may take any upload that says its kind", async (_, schema) => {
    const { ann, db } = open({ add: command(schema, () => 1) });
    expect(await Object(ann).add({ file: await db.upload("x", { plain: true }) })).toBe(1);
    await expect(db.upload("x")).rejects.toThrow("must say which kind it is");
  });

  test("a refused call says which bytes have left", async () => {
    const { ann, db } = open({ add: command(attachment(), () => 1), check: command(z.string(), () => 1) });
    const paper = await db.upload("x", { plain: true });
    const uploaded = `have already received the bytes of the attachment ${paper.attachment}`;
    const error = await ann.offer(paper as never).catch((thrown) => thrown);
    expect(error.message).toContain(uploaded);
    expect(error.message).not.toContain("Nothing was sent");
    await expect(Object(ann).check({ paper })).rejects.toThrow(uploaded);
  });

  test("a plain value that no check has found is said to be in the history", async () => {
    const tested = testService(serviceOf({ "~standard": { ...Lot["~standard"], vendor: "other" } }));
    const db = attachmentsOf(tested.client("ann")) as Connection;
    await expect(untyped(db).bid({ price: 900 })).rejects.toThrow("their history may keep it");
  });
});
