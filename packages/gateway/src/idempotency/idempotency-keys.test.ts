import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DeadlineError } from "@destiny/client/client-errors";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodeResult } from "@destiny/core/key-value/results";
import { indexBuilding } from "@destiny/core/service/collections/errors";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { request, Stage } from "@destiny/testkit/time/stage";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { entityTagOf } from "../store/entity-tags.ts";
import type { IdempotencyOptions } from "./idempotency-keys.ts";
import { ownerOf } from "./identities.ts";

let folder: string;
let service: KeyValue;
let stage: Stage;
let warnings: string[];
let now: number;
let timestamp = 0;
let losesReplies: boolean;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "destiny-keys-"));
  service = new KeyValue();
  warnings = [];
  now = 1_000_000;
  losesReplies = false;
  stage = new Stage({}, { service, overrides: { keyShareBytes: 2_000 } });
});

afterEach(() => rmSync(folder, { recursive: true }));

/** Starts a gateway with the signing key of this number. */
async function start(seed = 1, options: Partial<IdempotencyOptions> = {}): Promise<GatewayBed> {
  const owner = ownerOf(new Uint8Array(32).fill(seed), join(folder, `${seed}.idempotency`));
  const execute = (operation: Uint8Array) => {
    timestamp += 1;
    const [results] = stage.execute(request(toDigest(fromHex(owner.identity)), timestamp, [operation]));
    const [result] = results ?? stage.execute(...stage.readings(now)).flat();
    if (losesReplies) throw new DeadlineError("late", true);
    return decodeOutcome(result as Uint8Array);
  };
  const warn = (message: string): void => void warnings.push(message);
  const idempotency = { owner, warn, now: () => now };
  const bed = await GatewayBed.open(
    { service, events: [], execute },
    { idempotency: { ...idempotency, ...options } },
  );
  onTestFinished(() => bed.close());
  return bed;
}

/**
 * Puts the key `a`. Gives the status, which is 201 only for the first execution, and says whether the answer
 * is a repeat.
 */
async function put(bed: GatewayBed, key: string, value = "one", headers = {}): Promise<string> {
  const answer = await bed.send("PUT /kv/a", value, { "Idempotency-Key": key, ...headers });
  return `${answer.status}${answer.headers.has("Idempotent-Replayed") ? " again" : ""}`;
}

test("a first answer names the slot of its execution and not that of its reply, as its repeat does", async () => {
  for (let slot = 1; slot < 8; slot += 1) stage.execute();
  const bed = await start();
  for (const replayed of [null, "true"]) {
    const { headers } = await bed.send("PUT /kv/a", "one", { "Idempotency-Key": "k" });
    expect([headers.get("Destiny-Seq"), headers.get("Idempotent-Replayed")]).toEqual(["8", replayed]);
  }
});

test("a repeat at another gateway of the identity gets the outcome that the first gateway has missed, without a file", async () => {
  const first = await start();
  const second = await start();
  const stranger = await start(2);
  losesReplies = true;
  expect(await put(first, "k")).toBe("504");
  losesReplies = false;
  expect(await put(second, "k")).toBe("201 again");
  expect(await put(second, "k", "two")).toBe("422");
  expect(await put(stranger, "k")).toBe("204");
  expect(readdirSync(folder)).toEqual([]);
});

test("a repeat gets the first answer with its headers, also an error, and executes nothing", async () => {
  const bed = await start();
  const send = (line: string, key: string) => bed.send(line, "one", { "Idempotency-Key": key });
  const first = await send("PUT /kv/a", "k");
  await bed.send("PUT /kv/a", "two");
  expect((await send("PUT /kv/a", "k")).headers.get("ETag")).toBe(first.headers.get("ETag"));
  expect(await put(bed, '"k"'), "quotes are no part of a key").toBe("201 again");
  expect((await bed.ask("GET /kv/a", undefined, { "Idempotency-Key": "k" })).body).toBe("two");

  expect((await send("DELETE /kv/b", "d")).status).toBe(404);
  await bed.send("PUT /kv/b", "kept");
  expect((await send("DELETE /kv/b", "d")).status).toBe(404);
  expect((await bed.ask("GET /kv/b")).body).toBe("kept");
});

test.each([
  ["PUT /kv/b", {}],
  ["PUT /kv/a?lease=1", {}],
  ["DELETE /kv/a", {}],
  ["PUT /kv/a", { "If-Match": "*" }],
])("the key of another request is refused for %s with the headers %j", async (line, headers) => {
  const bed = await start();
  await put(bed, "k");
  const answer = await bed.ask(line, "one", { "Idempotency-Key": "k", ...headers });
  expect(answer).toMatchObject({ status: 422, code: "idempotency-key-reused" });
});

test.each(["", '""', "k".repeat(256), "schlüssel"])("the key %j is refused", async (key) => {
  const bed = await start();
  expect([await put(bed, key), (await bed.ask("GET /kv/a")).status]).toEqual(["400", 404]);
});

test("a repeated write with several entity tags gets its first answer, whichever tag matches now", async () => {
  const bed = await start();
  const tags = { "If-Match": ["x", "y"].map((each) => entityTagOf(Buffer.from(each))).join() };
  expect(await put(bed, "failed", "z", tags)).toBe("412");
  await bed.send("PUT /kv/a", "y");
  expect(await put(bed, "done", "z", tags)).toBe("204");
  await bed.send("PUT /kv/a", "x");
  expect([await put(bed, "failed", "z", tags), await put(bed, "done", "z", tags)]).toEqual([
    "412 again",
    "204 again",
  ]);
  expect((await bed.ask("GET /kv/a")).body).toBe("x");
});

test("a request that has waited for the store's index executes once", async () => {
  const bed = await start();
  vi.spyOn(service, "apply").mockReturnValueOnce(encodeResult({ type: "indexing" }));
  const create = () => put(bed, "k", "one", { "If-None-Match": "*" });
  expect([await create(), await create()]).toEqual(["201", "201 again"]);
});

test("a repeat executes after a refusal that passes with time", async () => {
  const bed = await start();
  vi.spyOn(service, "apply").mockImplementationOnce(() => {
    throw indexBuilding({ collection: "c", index: "i" }, "later");
  });
  expect([await put(bed, "k"), await put(bed, "k"), await put(bed, "k")]).toEqual([
    "500",
    "201",
    "201 again",
  ]);
});

test("a full share refuses new keys for exactly the time in Retry-After, and the log says so once", async () => {
  const bed = await start();
  for (let key = 0; key < 11; key += 1) await put(bed, `${key}`);
  for (const step of [0, 1_000]) stage.agree(now + step);
  now += 600_000;
  const refused = await bed.send("PUT /kv/a", "one", { "Idempotency-Key": "new" });
  now += 1_000 * Number(refused.headers.get("Retry-After")) - 1_000;
  expect([await put(bed, "new"), await put(bed, "0")]).toEqual(["503", "201 again"]);
  now += 1_000;
  expect(await put(bed, "new")).toBe("204");
  expect(warnings).toEqual([expect.stringContaining("room for idempotency keys")]);
});

test("a gateway whose clock is far behind still executes requests", async () => {
  const bed = await start(1, { now: () => 0 });
  await put(bed, "first");
  stage.agree(now);
  expect(await put(bed, "second")).toBe("204");
});

test("a repeat after changes of the signing key gets the first answer", async () => {
  const identitiesFile = join(folder, "identities");
  await put(await start(1, { identitiesFile }), "k");
  for (const seed of [2, 2, 3, 4, 5])
    expect(await put(await start(seed, { identitiesFile }), "k")).toBe("201 again");
  expect([warnings, statSync(identitiesFile).mode & 0o777]).toEqual([[], 0o600]);
  await start(6, { identitiesFile });
  expect(warnings).toEqual([expect.stringContaining("more than 4 other keys")]);
});

test("a damaged file of identities gets a warning, and the gateway serves", async () => {
  const identitiesFile = join(folder, "identities");
  writeFileSync(identitiesFile, "{");
  expect(await put(await start(1, { identitiesFile }), "k")).toBe("201");
  expect(warnings).toEqual([expect.stringContaining("damaged")]);
});

test.each([
  [undefined, "201 again"],
  [7_200_000, "204"],
])("with the age %s, a repeat after 23 hours gets %s", async (ageMillis, answer) => {
  const bed = await start(1, { ageMillis });
  await put(bed, "k");
  for (const millis of [1_000, 1_000, 23 * 3_600_000]) {
    now += millis;
    stage.agree(now);
  }
  expect(await put(bed, "k")).toBe(answer);
});
