import { DeadlineError } from "@destiny/client/client-errors";
import { command, internal, query } from "@destiny/core/service/calling/checked-function";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Invocation, ServiceEvent } from "@destiny/core/service/interface/invocation";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { InvalidArguments } from "@destiny/core/service/interface/service";
import { withDetails } from "@destiny/core/service/values/failure-details";
import { refusal } from "@destiny/core/service/values/refusal";
import { type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import {
  type BedOptions,
  GatewayBed,
  serverSentEvents,
  takeEvents,
} from "@destiny/testkit/gateway/gateway-bed";
import { afterEach, expect, test } from "vitest";
import { z } from "zod";
import { callError } from "./call-routes.ts";

const CALLER = Buffer.from(GatewayBed.KEY).toString("hex");
const TREE = z.object({
  get children() {
    return z.array(TREE);
  },
});
const counter = defineService({
  name: "counter",
  version: 7,
  initial: () => ({ sum: 0 }),
  commands: {
    add: command(z.object({ amount: z.int() }), (state, { amount }, context) => {
      if (amount < 0) throw new Error("only <b>up</b>");
      state.sum += amount;
      context.emit("added", { amount });
      return context.caller;
    }),
    "plant/tree": command({ argument: TREE, result: TREE.optional() }, () => undefined),
    reset: internal(() => null),
  },
  queries: { sum: query({ result: z.int() }, (state) => state.sum) },
});
let bed: GatewayBed;
let events: ServiceEvent[];

async function open(options: BedOptions = {}, service = counter.create()): Promise<void> {
  events = [];
  const execute = (operation: Uint8Array, caller: string): Outcome => {
    const invocation = {
      caller,
      emit: (event) => void events.push(event),
      check: () => undefined,
    } as Invocation;
    try {
      const method = operation[0] === OperationKind.Query ? "query" : "apply";
      return { ok: true, result: service[method](operation.subarray(1), invocation) };
    } catch (error) {
      const code =
        error instanceof InvalidArguments ? OutcomeCode.InvalidArguments : OutcomeCode.ServiceFailed;
      return { ok: false, code, text: withDetails((error as Error).message, error) };
    }
  };
  bed = await GatewayBed.open({ service, events, execute }, options);
}

const add = (amount: unknown) => bed.ask("POST /call/add", JSON.stringify({ amount }));

test("a query can be a local read, and a command cannot", async () => {
  await open();
  const outcome = { ok: true, result: Uint8Array.of(0x37) } as const;
  const answer = { outcome, seq: 1, entry: 0 };
  bed.source = {
    admits: () => true,
    hasReached: () => true,
    open: (query) => query.reply(answer),
    cancel() {},
  };
  expect(await bed.ask("POST /call/sum?consistency=local")).toEqual({ status: 200, body: 7 });
  expect(await bed.ask("POST /call/add?consistency=local", '{"amount":1}')).toMatchObject({
    code: "bad-query",
  });
});

afterEach(async () => {
  await bed.close();
  expect(bed.unexpected).toEqual([]);
});

test("commands and queries are called by name, with the gateway's key as the caller", async () => {
  await open();
  expect(await add(2)).toEqual({ status: 200, body: CALLER });
  await bed.ask("POST /call/add", Buffer.from('\ufeff{"amount":3}\r\n'));
  expect(await bed.ask("POST /call/sum")).toEqual({ status: 200, body: 5 });
  expect(await bed.ask("POST /call/plant%2Ftree", '{"children":[]}')).toEqual({ status: 200, body: null });
});

test("a call that gets no answer has its id, and only a command may have executed", async () => {
  await open();
  bed.beforeExecution = () => Promise.reject(new DeadlineError("late", true));
  const late = (name: string) => fetch(`${bed.origin}/call/${name}`, { method: "POST" });
  for (const [name, fate] of [
    ["add", "may have executed"],
    ["sum", "changes nothing"],
  ] as const) {
    const response = await late(name);
    expect(response.headers.get("Destiny-Call-Id")).toMatch(/^[0-9a-f]{8}$/);
    expect([response.status, await response.text()]).toEqual([504, expect.stringContaining(fate)]);
  }
});

test("an error keeps the case of its function's name", () => {
  const text = "fileClaim: story: expected a sealed value";
  const { message } = callError({ ok: false, code: OutcomeCode.InvalidArguments, text }, {});
  expect(message).toContain(`${text}. The call was sent`);
});

test("each error of a call names its cause, and changes nothing", async () => {
  await open();
  const naming = (text: string): unknown => expect.stringContaining(text);
  expect(await add(-1)).toMatchObject({ status: 422, code: "call-failed", message: "only <b>up</b>" });
  expect(await add("1")).toMatchObject({ status: 400, code: "bad-argument", message: naming("amount") });
  expect(await bed.ask("POST /call/add", "{amount:1}")).toMatchObject({ code: "bad-json" });
  expect(await bed.ask("POST /call/add", '{"amount":1e999}')).toMatchObject({ code: "bad-json" });
  expect(await bed.ask("POST /call/ad")).toMatchObject({
    status: 404,
    message: naming("add, plant/tree, sum"),
  });
  expect(await bed.ask("GET /call/add")).toMatchObject({ status: 405 });
  expect(await bed.ask("PUT /kv/a")).toMatchObject({ status: 400, message: naming("the service counter") });
  expect(await bed.ask("POST /call/add", '{"amount":1}', { "If-Match": "*" })).toMatchObject({ status: 400 });
  for (const line of ["POST /call/add", "GET /events", "GET /events?after=now"])
    expect(await bed.ask(line, undefined, { Origin: "https://other.example" })).toMatchObject({
      code: "origin",
    });
  expect((await bed.ask("POST /call/sum")).body).toBe(0);
});

test("an internal command gives 400 with the cause, and is absent from the help and OpenAPI", async () => {
  await open();
  expect(await bed.ask("POST /call/reset")).toMatchObject({
    status: 400,
    body: { error: { message: expect.stringContaining("reset is internal") } },
  });
  for (const request of ["GET /", "GET /openapi.json", "POST /call/other"])
    expect(JSON.stringify((await bed.ask(request)).body)).not.toContain("reset");
});

test("the OpenAPI document has the schemas of results, with null for an optional result", async () => {
  await open();
  const { paths, components } = Object((await bed.ask("GET /openapi.json")).body);
  const resultOf = (name: string) =>
    paths[`/call/${name}`].post.responses[200].content["application/json"].schema;
  expect(resultOf("sum")).toEqual({ $ref: "#/components/schemas/sum.result" });
  expect(components.schemas["sum.result"]).toMatchObject({ type: "integer" });
  expect(resultOf("plant%2Ftree").anyOf).toEqual([
    { $ref: "#/components/schemas/plant_tree.result" },
    { type: "null" },
  ]);
});

test("the help names the service, its calls and the caller", async () => {
  await open();
  const { body } = await bed.ask("GET /");
  for (const text of ["counter, version 7", "/call/add", "/call/sum", `own key, not yours: ${CALLER}`])
    expect(body).toContain(text);
  expect(body).not.toMatch(/key-value|\/kv/);
});

test("the OpenAPI document has the schemas of the calls, and its references lead to their own schema", async () => {
  await open();
  const { info, paths, components } = Object((await bed.ask("GET /openapi.json")).body);
  expect(info).toMatchObject({ title: "counter", version: "7" });
  const calls = ["/call/add", "/call/plant%2Ftree", "/call/sum"];
  expect(Object.keys(paths)).toEqual([
    ...calls,
    "/subscribe/sum",
    "/events",
    ...calls.map((path) => `/receipts${path}`),
  ]);
  expect(components.schemas["add.argument"]).toMatchObject({ properties: { amount: { type: "integer" } } });
  const tree = paths["/call/plant%2Ftree"].post.requestBody.content["application/json"].schema;
  expect(components.schemas[tree.$ref.split("/").at(-1)].properties.children.items).toEqual(tree);
});

test.each([
  ["an object", z.object({ a: z.int().optional() }), true],
  ["a union", z.union([z.string(), z.object({})]), true],
  ["a reference", z.object({}).meta({ id: "Named" }), true],
  ["a nullable value", z.string().nullable(), true],
  ["an optional value", z.object({}).optional(), false],
  ["a value with a default", z.int().default(1), false],
  ["any value", z.unknown(), false],
])(
  "the OpenAPI document requires %s exactly if a call without it is refused",
  async (_, schema, required) => {
    const commands = { run: command(schema as z.ZodType, () => null) };
    await open({}, defineService({ name: "one", initial: () => ({}), commands }).create());
    const { paths } = Object((await bed.ask("GET /openapi.json")).body);
    expect(paths["/call/run"].post.requestBody.required).toBe(required);
    expect((await bed.ask("POST /call/run")).status).toBe(required ? 400 : 200);
  },
);

test("the OpenAPI document does not require a member that is optional or has a default", async () => {
  const schema = z.object({ needed: z.int(), optional: z.int().optional(), defaulted: z.int().default(1) });
  const commands = { run: command(schema, () => null) };
  await open({}, defineService({ name: "one", initial: () => ({}), commands }).create());
  const { components } = Object((await bed.ask("GET /openapi.json")).body);
  expect(components.schemas["run.argument"].required).toEqual(["needed"]);
});

test("a replica's gateway also gives the document in OpenAPI 3.0", async () => {
  await open();
  expect((await bed.ask("GET /openapi.json?openapi=3.0")).body).toMatchObject({ openapi: "3.0.3" });
  expect(await bed.ask("GET /openapi.json?openapi=2")).toMatchObject({ code: "bad-query" });
});

test("events come from the first, from the oldest, from now on, or after Last-Event-ID", async () => {
  await open();
  await add(1);
  const all = await bed.send("GET /events");
  const fresh = await bed.send("GET /events?after=now");
  await add(2);
  const [first, second] = await takeEvents(all, 2);
  expect([first, second]).toMatchObject([{ type: "added", data: { amount: 1 } }, { data: { amount: 2 } }]);
  const messages = serverSentEvents(fresh);
  expect((await messages.next()).value, "a stream names its start").toMatchObject({ id: first?.["cursor"] });
  expect((await messages.next()).value).toEqual({ id: second?.["cursor"], data: JSON.stringify(second) });
  const resume = { "Last-Event-ID": String(first?.["cursor"]) };
  expect(await takeEvents(await bed.send("GET /events?after=now", undefined, resume), 1)).toEqual([second]);
  expect(await bed.ask("GET /events?after=7")).toMatchObject({ status: 400, code: "bad-cursor" });
  bed.expired = 1;
  expect(await bed.ask("GET /events")).toMatchObject({ status: 410, code: "cursor-too-old" });
  expect(await takeEvents(await bed.send("GET /events?after=oldest"), 1)).toEqual([second]);
  bed.expired = 2;
  expect(await bed.ask("GET /events", undefined, resume)).toMatchObject({
    status: 410,
    code: "cursor-too-old",
  });
});

test("a quiet stream has heartbeats, and a stream that fails says why and ends", async () => {
  await open({ heartbeatMillis: 10 });
  const messages = serverSentEvents(await bed.send("GET /events"));
  await messages.next();
  expect((await messages.next()).value).toEqual({ "": "" });
  bed.expired = 1;
  await add(1);
  let last: Record<string, string> | undefined;
  for await (const message of messages) last = message;
  expect(last).toEqual({ event: "failure", data: expect.stringContaining("cursor-too-old") });
});

test("streams are limited, and one that ends frees its place", async () => {
  await open({ streamsMax: 1 });
  await add(1);
  const first = await bed.send("GET /events");
  expect(await bed.ask("GET /events")).toMatchObject({ status: 503, code: "busy" });
  await first.body?.cancel();
  await expect.poll(async () => (await bed.send("GET /events")).status).toBe(200);
});

test("a client that does not read holds its stream back, and then loses it", async () => {
  await open({ streamsMax: 1, stallMillis: 200 });
  const event = { type: "large", key: new Uint8Array(0), data: Buffer.from(`"${"x".repeat(65_536)}"`) };
  events.push(...Array.from({ length: 2_000 }, () => event));
  const unread = await bed.send("GET /events");
  await expect.poll(async () => (await bed.send("GET /events?after=now")).status).toBe(200);
  expect(bed.taken).toBeLessThan(1_000);
  await unread.body?.cancel().catch(() => undefined);
});

test("an EventSource that finds no free stream is told to try again, in a browser also without an id", async () => {
  await open({ streamsMax: 1 });
  const held = await bed.send("GET /events");
  const ask = (headers: object) =>
    bed.ask("GET /events?after=now", undefined, { Accept: "text/event-stream", ...headers });
  expect(await ask({})).toMatchObject({ status: 503 });
  expect(await ask({ "Sec-Fetch-Site": "same-origin" })).toMatchObject({
    status: 200,
    body: ": busy\nretry: 1000\n",
  });
  await held.body?.cancel();
});

test("a stream waits while an unread event of another stream fills the address's memory", async () => {
  await open({ unreadBytesMax: 20_000_000, heartbeatMillis: 5 });
  events.push({ type: "large", key: new Uint8Array(0), data: Buffer.alloc(12_000_000) });
  const unread = await bed.send("GET /events");
  let text = "";
  for await (const part of (await bed.send("GET /events")).body ?? []) {
    text += Buffer.from(part);
    if (text.includes("data: ")) break;
    if (text.includes("\n:\n")) await unread.body?.cancel();
  }
  expect(text).toMatch(/\n:\n.*data: /s);
});

const tooMuch = refusal("TOO_MUCH", z.object({ limit: z.int() }));
const tenths = defineService({
  name: "counter",
  version: "8 β",
  previous: counter,
  convertsFrom: 1,
  initial: () => ({ tenths: 0 }),
  refusals: [tooMuch],
  commands: {
    add(state, amount: number, { emit }) {
      if (amount > 99) throw tooMuch({ limit: 99 }, "too much");
      state.tenths += amount;
      emit("added", amount);
      return "";
    },
  },
  queries: { tenths: (state) => state.tenths },
  fromPrevious: {
    calls: {
      add: { argument: ({ amount }) => amount * 10 },
      sum: { name: "tenths", result: (sum) => sum / 10 },
    },
  },
});
const NEWEST = "8%20%CE%B2";

async function callAs(version: string | undefined, name: string, body?: string) {
  const response = await bed.send(
    `POST /call/${name}`,
    body,
    version === undefined ? {} : { "Destiny-Version": version },
  );
  return [response.status, response.headers.get("Destiny-Version"), await response.text()] as const;
}

test("a call states its version, and an answer names its own", async () => {
  await open({}, tenths.create());
  expect(await callAs("7", "add", '{"amount":3}')).toEqual([200, "7", '""\n']);
  expect(await callAs("7", "sum")).toEqual([200, "7", "3\n"]);
  for (const [version, name, client] of [
    ["9", "add", "9"],
    ["9", "new", "9"],
    [undefined, "add", null],
  ] as const) {
    const [status, , body] = await callAs(version, name, "1");
    const versions = { client, service: "8 β" };
    expect([status, JSON.parse(body).error]).toMatchObject([409, { code: "other-version", versions }]);
  }
  for (const version of ["", "%", "7, 8", "7".repeat(1_025)])
    expect((await callAs(version, "tenths"))[2]).toContain("bad-version");
  expect((await callAs(NEWEST, "sum"))[0]).toBe(404);
  expect(await callAs(undefined, "tenths")).toEqual([200, NEWEST, "30\n"]);
});

test("a refusal has its code and data, and the OpenAPI document describes refusals and the version", async () => {
  await open({}, tenths.create());
  const [status, , body] = await callAs(NEWEST, "add", "100");
  const error = {
    code: "call-failed",
    message: "too much",
    refusal: { code: "TOO_MUCH", data: { limit: 99 } },
  };
  expect([status, JSON.parse(body)]).toEqual([422, { error }]);
  const { paths, components } = Object((await bed.ask("GET /openapi.json")).body);
  const header = { name: "Destiny-Version", in: "header", required: true, schema: { default: NEWEST } };
  expect(paths["/call/add"].post.parameters).toMatchObject([header, { name: "Idempotency-Key" }]);
  expect(JSON.stringify(components.schemas.CallFailed)).toContain("#/components/schemas/TOO_MUCH.data");
  expect(components.schemas["TOO_MUCH.data"].required).toEqual(["limit"]);
});

test("events name their version, and a stream ends at a version that its reader has not stated", async () => {
  await open();
  await add(1);
  const read = (known: string) => bed.send("GET /events", undefined, { "Destiny-Version": known });
  const [first] = await takeEvents(await read("6, 7"), 1);
  expect(first).toMatchObject({ data: { amount: 1 }, version: "7" });
  const refused = await read("6");
  const error = { code: "other-version", versions: { client: "6", service: "7" }, cursor: first?.["cursor"] };
  expect([refused.status, await refused.json()]).toMatchObject([409, { error }]);
});

test("a gateway that may know an older version does not say that a function does not exist", async () => {
  let isCurrent = false;
  await open({ isServiceCurrent: async () => isCurrent });
  const statusOf = async (route: string) => (await bed.ask(route)).status;
  const statuses = () =>
    Promise.all(["POST /call/new", "GET /subscribe/new", "POST /call/sum"].map(statusOf));
  expect(await statuses()).toEqual([503, 503, 200]);
  isCurrent = true;
  expect(await statuses()).toEqual([404, 404, 200]);
});
