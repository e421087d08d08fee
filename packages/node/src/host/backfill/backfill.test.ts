import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createServer, type TLSSocket } from "node:tls";
import { present } from "@destiny/core/kernel/invariant";
import { BackgroundQuota } from "@destiny/core/link/background-quota";
import { fromHex, toHex } from "@destiny/core/wire/hex";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { ExportBed } from "@destiny/testkit/node/export-bed";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { clusterOf } from "../../genesis/genesis.ts";
import { AuditLog } from "../../store/audit/audit-log.ts";
import { BACKFILL_PROTOCOL } from "../../transport/clients/options.ts";
import { encodeRecord } from "../history/records.ts";
import { BackfillServer } from "./backfill-server.ts";
import { type FetchSlotsOptions, fetchSlots } from "./fetch-slots.ts";
import { encodeSlotList } from "./slot-list.ts";

type Serve = (socket: TLSSocket) => void;

const bed = await ExportBed.make();
afterAll(() => bed.remove());
const newcomer = openEd25519().keyFromSeed(new Uint8Array(32).fill(1));
/** The epoch that begins after slot 9, in which the newcomer has the place of replica 2. */
const next = {
  ...bed.genesis,
  identity: toHex(clusterOf(bed.genesis)),
  start: { slot: 9, state: "" },
  replicas: bed.genesis.replicas.map((each) =>
    each.id === 2 ? { ...each, hostKey: toHex(newcomer.publicKey) } : each,
  ),
};

function recordsOf(seq: number, content = 0): Buffer {
  return Buffer.concat(
    encodeRecord({ type: "checkpoint", seq, part: Uint8Array.of(content), root: digestOf() }),
  );
}

function logOf(
  slots: readonly number[],
  dir = mkdtempSync(join(bed.folder, "log-")),
  restored = 0,
): AuditLog {
  const log = new AuditLog({
    dir,
    bytesMax: 1e9,
    restored,
    stored: () => undefined,
    failed: (error) => expect.fail(String(error)),
  });
  onTestFinished(() => log.close());
  for (const slot of slots) {
    log.skip(slot - 1);
    log.append(slot, [recordsOf(slot)]);
  }
  return log;
}

function honest(slots = [1, 2, 3, 4, 5, 6, 7, 8, 9], quota?: BackgroundQuota): Serve {
  const log = logOf(slots);
  const server = new BackfillServer({ epoch: () => next, log: () => log, quota: () => quota });
  return (socket) => server.accept(socket, () => undefined);
}

/** Lists the slots with this content, and then sends `records`, or nothing. */
function liar(slots: readonly number[], content: number, records?: Uint8Array): Serve {
  const listed = slots.map((slot) => ({
    slot,
    length: recordsOf(slot).length,
    digest: digestOf(recordsOf(slot, content)),
  }));
  return (socket) =>
    socket.resume().write(Buffer.concat([encodeSlotList(listed), records ?? new Uint8Array(0)]));
}

/** Answers after the other members. */
function late(serve: Serve): Serve {
  return (socket) => setTimeout(() => serve(socket), 100);
}

const down: Serve = (socket) => socket.destroy();

/** Fetches the slots 4 to 9 from three members that behave in these ways. */
async function fetchFrom(members: readonly Serve[], options: Partial<FetchSlotsOptions> = {}) {
  const replicas = await Promise.all(
    members.map(async (serve, id) => {
      const { self, tlsKeyPem: key } = present(bed.replicas[id], "a replica");
      const tls = { cert: self.certificate.pem, key, ALPNProtocols: [BACKFILL_PROTOCOL] };
      const server = createServer(tls, (socket) => serve(socket.on("error", () => undefined)));
      onTestFinished(() => void server.close());
      await once(server.listen(0, "127.0.0.1"), "listening");
      return { ...self, client: { host: "127.0.0.1", port: (server.address() as AddressInfo).port } };
    }),
  );
  return fetchSlots({
    ended: { ...bed.genesis, replicas },
    hole: { after: 3, last: 9 },
    hostKey: newcomer,
    signal: new AbortController().signal,
    timeouts: { listMillis: 10_000, recordsMillis: 1_000 },
    ...options,
  });
}

const WHOLE = { first: 4, records: Buffer.concat([4, 5, 6, 7, 8, 9].map((slot) => recordsOf(slot))) };
const ALL = [9, 8, 7, 6, 5, 4, 3, 2, 1];

test("fetched slots close a hole, also for the next start", async () => {
  const dir = mkdtempSync(join(bed.folder, "log-"));
  const log = logOf([1, 2, 3, 10], dir);
  expect(log.extentsBackFrom(9).next().value).toEqual({ after: 3, last: 9 });
  const { first, records } = present(await fetchFrom([honest(), honest(), down]), "slots");
  log.fill(first, records);
  log.isDurable(log.beginSync(), true);
  for (const each of [log, logOf([], dir, 10)])
    expect([...each.extents(1)].map(({ slot }) => slot)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
});

test.each<[string, Serve]>([
  ["lists other records", liar(ALL, 1, Buffer.concat(ALL.map((slot) => recordsOf(slot, 1))))],
  ["lists only the last slot", liar([9], 0, recordsOf(9))],
  ["leaves a slot out", liar([9, 8, 6, 5, 4, 3], 0)],
  [
    "sends other records than it has listed",
    liar(ALL, 0, Buffer.concat(ALL.map((slot) => recordsOf(slot, 1)))),
  ],
  ["stalls after its list", liar(ALL, 0)],
  ["announces an endless list", (socket) => socket.resume().write(Buffer.alloc(1_000, 255))],
  ["says nothing", (socket) => socket.resume()],
])("a member that %s changes nothing", async (_, serve) => {
  expect(await fetchFrom([serve, late(honest()), late(honest())])).toEqual(WHOLE);
});

test("only slots that f + 1 members list are taken", async () => {
  expect(await fetchFrom([honest(), down, down])).toBeNull();
  expect(await fetchFrom([honest(), honest([2, 3, 7, 8, 9]), down])).toMatchObject({ first: 7 });
});

test("only a member of the newest epoch is answered, and not twice in a row", async () => {
  const members = [honest(), honest(), down];
  const hostKey = openEd25519().keyFromSeed(fromHex(bed.replicas[2]?.secrets.hostSeed ?? ""));
  expect(await fetchFrom(members, { hostKey })).toBeNull();
  expect(await fetchFrom(members)).toEqual(WHOLE);
  expect(await fetchFrom(members)).toBeNull();
});

test("no slot of the newest epoch is sent, so a member that has been removed since gets nothing new", async () => {
  const members = [honest([8, 9, 10]), honest([8, 9, 10]), down];
  expect(await fetchFrom(members, { hole: { after: 3, last: 10 } })).toBeNull();
  expect(await fetchFrom(members)).toMatchObject({ first: 8 });
});

test("on saturated links a member sends records only as its background quota allows, and counts them", async () => {
  const quota = new BackgroundQuota({ areSaturated: true });
  const allows = vi.spyOn(quota, "allows").mockReturnValue(false);
  const counted = vi.spyOn(quota, "onBackgroundSent");
  const timeouts = { listMillis: 60_000, recordsMillis: 60_000 };
  const fetching = fetchFrom([honest(undefined, quota), honest(undefined, quota), down], { timeouts });

  await vi.waitUntil(() => allows.mock.calls.length > 4, 60_000);
  expect(counted).not.toHaveBeenCalled();
  allows.mockRestore();

  expect(await fetching).toEqual(WHOLE);
  expect(counted).toHaveBeenCalledWith(expect.anything(), recordsOf(9).length);
});
