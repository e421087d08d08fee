import { KeyValue } from "@destiny/core/key-value/key-value";
import type { Parameters } from "@destiny/core/parameters";
import {
  ATTACHMENT_LIMITS,
  CANCEL_KIND,
  commitmentOf,
  decodeUploadStatus,
  encodeAnnouncement,
  lockOf,
  RESERVE_KIND,
} from "@destiny/core/wire/attachments";
import { decodeOutcome, type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import { userIdOf } from "@destiny/core/wire/clients/user-id";
import { toHex } from "@destiny/core/wire/hex";
import { DISK_ROUND } from "@destiny/core/wire/peers/clock-reading";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { keyOf, request, Stage, timed } from "../time/stage.ts";
import { commandOn, START } from "./archive.ts";
import { DecidedLog } from "./decided-log.ts";

const { expiryMillis, recordBytes, bytesMax, uploadsMax } = ATTACHMENT_LIMITS;
const fileOf = (name: string, size = 1_000) => ({ id: keyOf(name), size, type: "application/pdf" });
const FILE = fileOf("file");
const textOf = (outcome: Outcome) => (outcome.ok ? decodeUtf8(outcome.result) : outcome.text);

/** Ann has announced the file, and these members hold it. */
function open(holders = "ab", parameters: Partial<Parameters> = {}) {
  const log = new DecidedLog([..."abc"], parameters);
  log.announce("ann", FILE);
  for (const holder of holders) log.report(holder, [FILE.id]);
  const run = (name: string, file = FILE, client = "ann") => textOf(log.call(client, commandOn(name, file)));
  return { log, run, state: () => log.table.get(FILE.id)?.state };
}

test("a command runs only when n − f different members hold the bytes", () => {
  const { log, run } = open("aax");
  const repeated = log.announce("ann", FILE);
  expect(repeated.ok && decodeUploadStatus(repeated.result)).toEqual({ state: "announced", holders: [0] });
  expect(run("keep")).toContain("is not yet on enough replicas");
  log.report("c", [keyOf("unknown"), FILE.id]);
  expect(run("keep")).toBe("null");
  expect(log.stage.state.quota?.areDisksFull).toBe(false);
});

test("only the uploader passes a reference, once, with its true size and type", () => {
  const { log, run } = open();
  expect(textOf(log.announce("rival", FILE))).toContain("was announced with another caller");
  expect(run("keep", FILE, "rival")).toContain("was not uploaded by this caller");
  expect(run("eraseUnchecked", FILE, "rival")).toBe("false");
  for (const lie of [{ size: 1 }, { type: "image/png" }])
    expect(run("keep", { ...FILE, ...lie })).toContain("with 1000 bytes and the type application/pdf");
  expect(run("keep")).toBe("null");
  expect(run("keep")).toContain("has been taken by a command already");
});

test("a failing command neither takes nor erases, and an erased id never returns", () => {
  const { log, run, state } = open();
  expect([run("keepAndFail"), state()]).toEqual(["failed", "available"]);
  expect([run("keep"), run("eraseAndFail"), state()]).toEqual(["null", "failed", "taken"]);
  expect([run("erase"), run("erase")]).toEqual(["true", "false"]);
  expect(textOf(log.announce("ann", FILE))).toContain("is erased");
  for (const holder of "abc") log.report(holder, [FILE.id]);
  expect(run("keep")).toContain("has been erased");
});

test("uploads expire in bounded steps, equally after a restart, and taken attachments stay", () => {
  const { log, run, state } = open();
  for (let index = 0; index < 300; index += 1) log.table.announce(fileOf(`${index}`), keyOf("ann"), START);
  run("keep");
  log.clock += expiryMillis - 1;
  log.announce("ann", fileOf("late"));
  expect(log.table.totals.uploads).toBe(301);
  const { stage, position } = log.load("b");
  log.clock += 1;
  expect([1, 2, 3].map(() => log.agree() && log.table.totals.uploads)).toEqual([46, 1, 1]);
  for (const requests of log.epoch.entries.slice(position)) stage.execute(...requests);
  expect(stage.checkpoint().root).toBe(log.stage.checkpoint().root);
  expect(state()).toBe("taken");
  expect(run("keep", fileOf("7"))).toContain("has expired");
  expect(textOf(log.announce("rival", fileOf("7")))).toContain("is expired");
});

test.each([
  ["share", { shares: { [toHex(keyOf("ann"))]: 1_500 } }],
  ["quota", { quotaBytes: 1_900, shareBytes: 2 ** 30 }],
])("attachments count against the %s, and an erasure frees it", (limit, parameters) => {
  const { log, run } = open("ab", parameters);
  const next = fileOf("next", 500);
  expect(run("keep")).toBe("null");
  expect(textOf(log.announce("ann", next))).toContain(`would exceed its ${limit}`);
  expect(run("erase")).toBe("true");
  expect(log.table.totals).toMatchObject({ count: 0, bytes: 0, chargedBytes: recordBytes });
  expect(log.announce("ann", next).ok).toBe(true);
});

test("uploads leave other callers a part of the reserve, and an erasure or an expiry gives the room back", () => {
  const log = new DecidedLog([..."abc"], { quotaBytes: 640_000 });
  const files = Array.from({ length: 64 }, (_, at) => fileOf(`${at}`, 10_000 - recordBytes));
  const fitting = files.filter((file) => {
    if (!log.announce("ann", file).ok) return false;
    for (const holder of "ab") log.report(holder, [file.id]);
    return log.call("ann", commandOn("keep", file)).ok;
  });
  expect(fitting).toHaveLength(56);
  const [own, other] = ["own", "other"].map((name) => fileOf(name, 9_000)) as [typeof FILE, typeof FILE];
  expect(textOf(log.announce("ann", own))).toContain("the remaining room is reserved");
  expect(textOf(log.call("ann", commandOn("erase", fitting[0] ?? FILE)))).toBe("true");
  expect([log.announce("ann", own).ok, log.announce("bob", other).ok]).toEqual([true, true]);
  const charged = () => log.stage.state.quota.status.reserve?.parties[0]?.bytes ?? 0;
  const before = charged();
  log.clock += expiryMillis + 1;
  log.agree();
  expect(charged()).toBeLessThan(before - 15_000);
});

test("a command that the share refuses takes nothing", () => {
  const { run, state } = open("ab", { shareBytes: FILE.size + recordBytes });
  expect(run("keep")).toContain("would exceed its share");
  expect(state()).toBe("available");
});

test("nearly full disks keep room for the uploads that have begun", () => {
  const { log } = open();
  log.decide(...[..."ab"].map((host) => log.stage.reading(host, 50_000_000, { round: DISK_ROUND })));
  expect(log.announce("ann", fileOf("first", 30_000_000)).ok).toBe(true);
  expect(textOf(log.announce("ann", fileOf("second", 30_000_000)))).toContain("disks are nearly full");
});

test("one caller cannot use up the uploads of its organisation, nor an organisation those of others", () => {
  const { log } = open();
  for (let index = 1; index < uploadsMax; index += 1)
    log.table.announce(fileOf(`${index}`), keyOf("ann"), START);
  expect(textOf(log.announce("ann", fileOf("more")))).toContain("the caller has 1024 uploads");
  const user = (name: number, organisation = "acme") => userIdOf(organisation, `${name}`, digestOf);
  for (let name = 0; name < 39; name += 1)
    log.table.announce(fileOf(`of ${name}`, bytesMax), user(name), START);
  expect(log.table.excessOf(user(39), bytesMax)).toContain("the organisation has 39 uploads");
  expect(log.table.excessOf(user(39, "rival"), bytesMax)).toBeNull();
});

test("the keys of an owner share its uploads, also when a key changes its owner", () => {
  const { log } = open("");
  for (const name of "vwxyz") log.owners.set(keyOf(name), "acme");
  for (let index = 0; index < 39; index += 1)
    log.table.announce(fileOf(`${index}`, bytesMax), keyOf("vwxyz"[index % 5] as string), START);
  const isRefused = (name: string) => log.table.excessOf(keyOf(name), bytesMax) !== null;
  expect([isRefused("z"), isRefused("ann")]).toEqual([true, false]);
  log.owners.set(keyOf("v"), "globex");
  log.announce("v", fileOf("0"), CANCEL_KIND);
  expect([isRefused("z"), isRefused("v")]).toEqual([false, false]);
});

test("only its uploader cancels an upload, and only until a command has taken it", () => {
  const { log, run, state } = open();
  const next = fileOf("next");
  log.announce("rival", FILE, CANCEL_KIND);
  expect(run("keep")).toBe("null");
  log.announce("ann", next);
  for (const file of [FILE, next, fileOf("unknown")]) log.announce("ann", file, CANCEL_KIND);
  expect([state(), log.table.get(next.id)?.state]).toEqual(["taken", "expired"]);
  expect(log.table.totals).toMatchObject({ uploads: 0, chargedBytes: FILE.size + 2 * recordBytes });
});

test("the earliest commitment gets a lock, and with it the id", () => {
  const { log } = open();
  const file = fileOf("next");
  const lock = lockOf(file.id, digestOf);
  const commitment = (name: string) => commitmentOf(lock, keyOf(name), digestOf);
  const reserve = (name: string, ...ids: string[]) => {
    for (const id of ids) log.announce(name, { ...file, id }, RESERVE_KIND);
  };
  reserve("rival", commitment("bob"));
  reserve("bob", commitment("bob"));
  reserve("rival", commitment("rival"), lock);
  reserve("bob", lock, lock);
  reserve("rival", lock);
  expect(textOf(log.announce("rival", file))).toContain("is reserved by another caller");
  expect(log.announce("bob", file).ok).toBe(true);
  expect(log.table.usageOf(keyOf("rival")).chargedBytes).toBe(3 * recordBytes);
  expect(textOf(log.announce("rival", { ...file, type: "text/html" }, RESERVE_KIND))).toContain(
    "does not let",
  );
});

test("an owner's cancellations and reservations leave a limited number of records in an hour", () => {
  const { log, run } = open();
  const reserves = (client: string, name: string) => log.announce(client, fileOf(name), RESERVE_KIND).ok;
  const cancels = (name: string) => {
    log.announce("ann", fileOf(name));
    log.announce("ann", fileOf(name), CANCEL_KIND);
    return log.table.get(keyOf(name))?.state === "expired";
  };
  for (let left = ATTACHMENT_LIMITS.leftoversMax - 2; left > 0; left -= 1)
    log.table.countLeftover(keyOf("ann"), log.clock);
  expect([cancels("a"), reserves("ann", "b")]).toEqual([true, true]);
  expect([cancels("c"), reserves("ann", "d"), reserves("bob", "d")]).toEqual([false, false, true]);
  run("keep");
  expect([..."efg"].map((name) => reserves("ann", name))).toEqual([true, true, false]);
  log.clock += expiryMillis;
  expect([cancels("h"), reserves("ann", "i")]).toEqual([true, true]);
});

test("an announcement is refused for its form, or by the service", () => {
  const { log } = open();
  const refusal = (fields: object) => textOf(log.announce("ann", { ...fileOf("other"), ...fields }));
  expect(refusal({ size: bytesMax + 1 })).toContain(`may have ${bytesMax}`);
  for (const type of ["", "pdf", "a/b;\r\nc", `a/${"b".repeat(254)}`])
    expect(refusal({ type })).toContain("must be a media type");
  expect(refusal({ type: "text/html" })).toContain("does not let this caller upload");
  expect(log.call("ann", encodeAnnouncement(FILE).subarray(0, 9))).toMatchObject({
    code: OutcomeCode.Malformed,
  });
  const store = new Stage({}, { service: new KeyValue() });
  const results = store.execute(...timed(START, request("ann", 1, [encodeAnnouncement(FILE)]))).flat();
  expect(results.map((each) => textOf(decodeOutcome(each))).join()).toContain("takes no attachments");
});

test("a member that is about to leave is no sufficient holder, until the change is cancelled", () => {
  const { log, state } = open("");
  const isAwaited = () => log.table.awaitsReport(log.table.at(1));
  log.propose([..."adc"]);
  for (const holder of "ab") log.report(holder, [FILE.id]);
  expect([state(), isAwaited()]).toEqual(["announced", false]);
  log.propose([]);
  expect(isAwaited()).toBe(true);
  log.report("a", [FILE.id]);
  expect(state()).toBe("available");
});

test("a new member does not inherit the reports of its position", () => {
  const { log, state } = open("a");
  log.propose([..."dbc"]);
  for (const member of "dbc") log.sayReady(member);
  for (const holder of "ab") log.report(holder, [FILE.id]);
  expect(state()).toBe("announced");
});
