import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { EpochPage } from "@destiny/client/epochs/epoch-page";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { TreeForm } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { createExecutionState } from "@destiny/core/replica/execution/execution-state";
import { decodeJson, encodeJson, type Json } from "@destiny/core/service/values/canonical-json";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { type Claim, statementOf } from "@destiny/core/wire/claim";
import { subjectOf } from "@destiny/core/wire/clients/read-messages";
import { Request } from "@destiny/core/wire/clients/request";
import { toHex } from "@destiny/core/wire/hex";
import { encodeHandover, type Handover, handoverClaim } from "@destiny/core/wire/members/handover";
import { readyFields } from "@destiny/core/wire/members/ready";
import {
  type ApprovedReconfiguration,
  digestOfReconfiguration,
  encodeReconfiguration,
  reconfigurationOf,
} from "@destiny/core/wire/members/reconfiguration";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { toDigest } from "@destiny/core/wire/reader";
import { approvalStatement, requestStatement } from "@destiny/core/wire/statement";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { openScheme } from "@destiny/crypto/certificates/keys";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { readHandovers, saveHandover } from "@destiny/node/configuration/chain-files";
import { loadReplicaConfiguration, openReplyShares } from "@destiny/node/configuration/replica-configuration";
import { describeCluster, describeEpochs } from "@destiny/node/genesis/describe-cluster";
import { encodeDescription, genesisAfter } from "@destiny/node/genesis/description";
import { clusterOf, type Genesis, identityOf, preambleOf } from "@destiny/node/genesis/genesis";
import { OlderDataError } from "@destiny/node/genesis/older-data";
import { exportChunks } from "@destiny/node/host/export/tree-frames";
import { encodeSpan } from "@destiny/node/host/history/questions";
import { Recorder } from "@destiny/node/host/history/recorder";
import { encodeRecord } from "@destiny/node/host/history/records";
import { checksumsOf } from "@destiny/node/host/replay/replay-check";
import { executionOptionsOf } from "@destiny/node/host/setup/from-genesis";
import { frameOf } from "@destiny/node/store/audit/frame";
import { commandOf, Ledger } from "@destiny/testkit/cluster";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import { readExportFile } from "../export/export-file.ts";
import type { InitialCluster } from "../init/init-cluster.ts";
import { recordsIn } from "../mirror/history-feed.ts";
import { MirrorReplay } from "../mirror/mirror-replay.ts";
import { SavedState } from "../mirror/saved-state.ts";
import type { Update } from "../mirror/update.ts";
import { auditHistory } from "./audit.ts";
import type { AuditReport } from "./audit-report.ts";
import { EpochKeys } from "./epoch-keys.ts";
import type { AuditedServices } from "./epoch-replay.ts";
import { FollowedEpochs } from "./followed-epochs.ts";
import { HistoryEpochs } from "./history-epochs.ts";
import { PageWriter } from "./page-writer.ts";

const KEY = openEd25519().keyFromSeed(new Uint8Array(32).fill(1));
const CLIENT = toDigest(KEY.publicKey);
const FILE = join("epochs", "1.handover");
const NEVER = new AbortController().signal;
const backend = openBls(() => undefined);
/** The members of the epochs 0 and 1, which have no key in common. */
const members: InitialCluster[] = [];
/** The records of each slot. Epoch 0 ends in slot 3, and the history in slot 5. */
const slots: Uint8Array[] = [];
const nodes = new MemoryNodes();
const hot = new HotNodes(digestOf, nodes);
let genesis: Genesis;
let handover: Handover;
let finalRoot: number;
let dir: string;

/** A ledger whose conversion adds a command. */
function services(converted = "converted"): AuditedServices {
  let ledger = new Ledger();
  return {
    open() {
      ledger = new Ledger();
      return ledger;
    },
    convert: () => ledger.apply(Buffer.from(converted)) !== undefined,
  };
}

async function certify(claim: Claim, epoch: number): Promise<Uint8Array> {
  const { genesis: own, replicaDirectories } = present(members[epoch], "members");
  const scheme = await openScheme(backend, new CheckQueue(backend), own.schemes.replies);
  const statement = statementOf(claim, { ...preambleOf(genesis), configuration: epoch }, digestOf);
  const shares = replicaDirectories.map((each, signer) => {
    return { signer, share: openReplyShares(loadReplicaConfiguration(each), backend).signSync(statement) };
  });
  return present((await scheme.combine(statement, shares)).certificate, "a certificate");
}

async function signed(draft: Omit<Handover, "aggregate">, epoch = 0): Promise<Handover> {
  return { ...draft, aggregate: await certify(handoverClaim(draft, digestOf), epoch) };
}

/** Executes and records an epoch as a replica does, with a checkpoint after each slot. */
function replicaOf(epoch: Genesis, saved?: Uint8Array[], { open, convert } = services()) {
  const append = (slot: number, parts: readonly Uint8Array[]): void => {
    slots[slot] = Buffer.concat(parts);
  };
  const recorder = new Recorder({ append, skip: () => undefined });
  const state = createExecutionState({
    ...executionOptionsOf(epoch),
    self: 0,
    replies: "proven",
    service: open(epoch),
    convert,
    isPartitioned: () => false,
    push: () => undefined,
    onResults: (_, executed) => recorder.onResults(checksumsOf(executed)),
  });
  const form = new TreeForm(hot, state);
  if (saved !== undefined) state.enterEpoch(() => form.restore(saved));
  return (seq: number, fields: Parameters<typeof Request.create>[0]) => {
    const request = Request.create(fields, digestOf, (of) =>
      KEY.sign(requestStatement(preambleOf(genesis), of)),
    );
    for (const each of [request, ...(reconfigurationOf(request)?.approvals ?? [])]) each.valid = true;
    const delivery = { seq, entry: 0, coordinator: 0, value: encodeBatch([request], digestOf) };
    recorder.onExecuted(delivery, state.executor.execute(delivery)?.root ?? null);
    recorder.onCheckpoint(seq, Uint8Array.of(seq));
    const taken = present(form.take(Uint8Array.of(seq)).advance(Number.POSITIVE_INFINITY), "a checkpoint");
    recorder.onRoot(seq, taken.root);
    return { tree: present(form.saved, "a tree"), pages: taken.saved.pages.map(({ bytes }) => bytes) };
  };
}

function changeTo(next: Genesis, edit = (bytes: Uint8Array) => bytes): ApprovedReconfiguration {
  const description = edit(encodeDescription({ ...next, identity: toHex(clusterOf(genesis)), epoch: 1 }));
  const change = { epoch: 1, serial: 1, description, required: [CLIENT] };
  const digest = digestOfReconfiguration(change, digestOf);
  const signature = KEY.sign(approvalStatement(preambleOf(genesis), digest));
  return { change, digest, approvals: [{ key: CLIENT, signature, valid: null }] };
}

beforeAll(async () => {
  const administrators = { keys: [toHex(CLIENT), "ab".repeat(32)], threshold: 1 };
  const plan = { schemes: { commits: "list", replies: "list" }, administrators } as const;
  members.push(await makeCluster(plan), await makeCluster(plan));
  const [first, second] = members.map((each) => each.genesis) as [Genesis, Genesis];
  genesis = first;
  const identity = identityOf(genesis);
  slots[0] = Buffer.concat(encodeRecord({ type: "genesis", seq: 0, isPartitioned: false, identity }));
  const request = (timestamp: number, operation: Uint8Array) => {
    return { client: CLIENT, timestamp, operations: [operation] };
  };
  const approved = changeTo(second);
  const before = replicaOf(genesis);
  before(1, request(1, commandOf("a")));
  before(2, request(2, encodeReconfiguration(approved)));
  const { tree, pages } = before(3, readyFields(CLIENT, { epoch: 1, serial: 1, change: approved.digest }));
  finalRoot = tree.id;
  handover = await signed({ slot: 3, state: present(tree.digest, "a digest"), approved });
  const after = replicaOf(genesisAfter(handover), pages);
  for (const seq of [4, 5]) after(seq, request(seq, commandOf(`b${seq}`)));
});

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "audit-epochs-"));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));
afterAll(() => backend.close());

type Pages = readonly (readonly [first: number, last: number, signer: number])[];
// biome-ignore format: a table
const WHOLE: Pages = [[0, 0, 0], [1, 2, 0], [3, 5, 1]];

async function follow(pages: Pages, stored: Handover | null = handover): Promise<void> {
  rmSync(dir, { recursive: true });
  const writer = await PageWriter.open(dir, async () => true);
  for (const [first, last, signer] of pages) {
    const span = { from: { slot: first, offset: 0 }, to: { slot: last + 1, offset: 0 } };
    const answer = Buffer.concat(slots.slice(first, last + 1));
    const subject = subjectOf(ReadTopic.History, encodeSpan(span), digestOf);
    const certificate = await certify({ type: "read", subject, answer: digestOf(answer) }, signer);
    writer.append({ ...span, answer, certificate });
  }
  writer.close();
  if (stored !== null) saveHandover(dir, 1, encodeHandover(stored));
}

function audit(from?: string, given = services()): Promise<AuditReport> {
  return auditHistory({ dir, cluster: clusterOf(genesis), from, services: async () => given });
}

test("a history holds through a change of all members, and the report says who approved", async () => {
  await follow(WHOLE);
  const report = await audit();
  expect(report).toMatchObject({ finding: null, holdsThrough: 5, checkpoints: 5, commands: 4 });
  expect(report.changes).toMatchObject([
    { epoch: 1, after: 3, approvedBy: [toHex(CLIENT)], administrators: 2, threshold: 1, isExecuted: true },
  ]);
  expect(report.changes[0]?.difference.join("\n")).toContain("replica 2 gets new keys");
  expect((await audit(undefined, services("otherwise"))).finding).toMatchObject({ kind: "state", slot: 3 });
});

test("a conversion by doubtful code is no finding, and a failed conversion needs no code", async () => {
  await follow(WHOLE);
  const doubted = { ...services("otherwise"), lacks: () => true, doubt: () => "other code" };
  await expect(audit(undefined, doubted)).rejects.toThrow("slot 3 cannot be checked: other code");

  const recorded = [...slots];
  onTestFinished(() => void Object.assign(slots, recorded));
  const { approved } = handover;
  const execute = replicaOf(genesis, undefined, { ...services(), convert: () => false });
  execute(1, { client: CLIENT, timestamp: 1, operations: [encodeReconfiguration(approved)] });
  execute(2, readyFields(CLIENT, { epoch: 1, serial: 1, change: approved.digest }));
  execute(3, { client: CLIENT, timestamp: 2, operations: [commandOf("a")] });
  await follow([[0, 3, 0]], null);
  expect(await audit(undefined, doubted)).toMatchObject({ finding: null, holdsThrough: 3 });
});

test("an observer learns of an epoch before the slot that has converted the data", async () => {
  await follow(WHOLE);
  const told: string[] = [];
  await auditHistory({
    dir,
    services: async () => services(),
    observer: {
      onEpoch: ({ number }) => told.push(`epoch ${number}`),
      onCall: () => told.push("call"),
      onSlot: (slot) => told.push(`${slot}`),
      onCheckpoint: ({ opensEpoch }) => told.push(opensEpoch ? "opens" : "saved"),
    },
  });
  expect(told.join(" ")).toBe("epoch 0 call 1 saved 2 saved epoch 1 3 opens call 4 saved call 5 saved");
});

test("an audit takes a handover that a follower stores meanwhile", async () => {
  await follow(WHOLE, null);
  const onProgress = (): void => saveHandover(dir, 1, encodeHandover(handover));
  const report = await auditHistory({ dir, services: async () => services(), onProgress });
  expect(report).toMatchObject({ finding: null, holdsThrough: 5 });
});

test("an epoch vouches for its own slots and for earlier ones, never for later ones", async () => {
  await follow([[0, 5, 1]]);
  expect(await audit()).toMatchObject({ finding: null, holdsThrough: 5 });
  await follow([[0, 3, 0]]);
  expect(await audit()).toMatchObject({ finding: null, changes: [{ isExecuted: true }] });
  await follow([[0, 2, 0]]);
  expect(await audit()).toMatchObject({ finding: null, changes: [{ isExecuted: false }] });
  await follow([[0, 4, 0]]);
  expect((await audit()).finding).toMatchObject({ kind: "uncertified" });
  // Without the handover the old keys seem to be in force, but the execution finds the end.
  await follow([[0, 4, 0]], null);
  expect((await audit()).finding).toMatchObject({ kind: "missing", file: FILE, slot: 4 });
});

test("with the newest client.json, audit and follow refuse slots that retired keys have certified", async () => {
  // The true epoch 0 has ended in slot 1. Its keys have gone on without a handover.
  const trusted = describeEpochs([genesis, genesisAfter({ ...handover, slot: 1 })]);
  const auditFor = () => auditHistory({ dir, trusted, services: async () => services() });
  const resume = async () =>
    (await PageWriter.open(dir, (last) => new FollowedEpochs(dir, trusted).resume(last))).close();
  await follow([[0, 1, 0]], null);
  expect(await auditFor()).toMatchObject({ finding: null, holdsThrough: 1 });
  await resume();
  await follow([[0, 2, 0]], null);
  expect((await audit()).finding).toBeNull();
  expect((await auditFor()).finding).toMatchObject({
    kind: "uncertified",
    message: expect.stringContaining("retired keys"),
  });
  await expect(resume()).rejects.toThrow("that retired keys have signed");
  // The keys have also signed a second handover, which ends the epoch later.
  await follow(WHOLE);
  expect((await auditFor()).finding).toMatchObject({
    kind: "handover",
    message: expect.stringContaining("contradicts"),
  });
});

test("a handover that is damaged, signed by its own members, or not approved is named", async () => {
  await follow(WHOLE);
  writeFileSync(join(dir, FILE), readFileSync(join(dir, FILE)).fill(7, 50, 51));
  expect(await audit()).toMatchObject({ finding: { kind: "damaged", file: FILE }, holdsThrough: 2 });
  const unapproved = { ...handover, approved: { ...handover.approved, approvals: [] } };
  for (const forged of [{ ...handover, slot: 2 }, await signed(handover, 1), unapproved]) {
    await follow(WHOLE, forged);
    expect(await audit()).toMatchObject({ finding: { kind: "handover", file: FILE }, changes: [] });
  }
  await follow([[0, 2, 0]], unapproved);
  expect((await audit()).finding).toMatchObject({ kind: "handover", file: FILE });
  // The old keys also verify later pages if the change has kept them.
  await follow([[0, 5, 0]], unapproved);
  expect(await audit()).toMatchObject({ finding: { kind: "handover", file: FILE } });
  await follow(WHOLE, null);
  expect((await audit()).finding?.message).toContain(`${FILE} is missing`);
});

test.each([
  [{ slot: 2 }, "has not ended there"],
  [{ slot: 4 }, "ends in slot 3"],
  [{ state: "s".repeat(32) }, "another state"],
])("a certified handover with %o is not the end of the executed history", async (other, message) => {
  await follow([[0, 5, 1]], await signed({ ...handover, ...other }));
  const { finding, changes } = await audit();
  expect(finding).toMatchObject({ kind: "handover", message: expect.stringContaining(message) });
  expect(changes).toMatchObject([{ isExecuted: false }]);
});

test("a certified handover with another change than the executed one is found", async () => {
  const approved = changeTo({ ...present(members[1], "members").genesis, name: "another" });
  await follow([[0, 5, 1]], await signed({ ...handover, approved }));
  expect((await audit()).finding?.message).toContain("another change");
});

test("a history that begins late is audited from an export of that slot, and not without one", async () => {
  const exported = (): string => {
    const { slot, state } = handover;
    const chain = { identity: identityOf(genesis), handovers: [encodeHandover(handover)] };
    const chunks = exportChunks(
      { ...chain, slot, state, anchor: null, word: null },
      { nodes, root: finalRoot },
    );
    writeFileSync(join(dir, "state.export"), Buffer.concat([...chunks]));
    return join(dir, "state.export");
  };
  const late = (first: number): Pages => [WHOLE[0] as Pages[0], [first, 5, 1]];
  for (const pages of [late(4), late(2), WHOLE]) {
    await follow(pages);
    expect(await audit(exported())).toMatchObject({ finding: null, after: 3, holdsThrough: 5, commands: 2 });
  }
  await follow(late(5));
  expect((await audit(exported())).finding).toMatchObject({ kind: "missing", slot: 4 });
  expect((await audit()).finding?.message).toContain("give --from an export of slot 4 or later");
  await follow([[0, 2, 0]]);
  await expect(audit(exported())).rejects.toThrow("the history ends with slot 2");
  await follow([[0, 2, 0]], null);
  await expect(audit(exported())).rejects.toThrow("is of epoch 1, which the history lacks");
});

test("a follower stores only true handovers, needs no old address later, and names replaced machines", async () => {
  await follow([[0, 2, 0]], null);
  const pageOf = (each: Handover) => ({ identity: identityOf(genesis), handovers: [encodeHandover(each)] });
  const answers = [null, pageOf({ ...handover, slot: 2 }), null, pageOf(handover)];
  const fetch = async () => present(answers.shift(), "a machine that answers") as unknown as EpochPage;
  await new FollowedEpochs(dir, describeCluster(genesis), fetch).reach(
    describeCluster(genesisAfter(handover)),
    NEVER,
  );
  expect(readHandovers(dir)).toEqual([encodeHandover(handover)]);

  const later = new FollowedEpochs(dir, describeCluster(genesis));
  (await PageWriter.open(dir, (last) => later.resume(last))).close();
  expect(later.description).toMatchObject({ epoch: 1, replyScheme: members[1]?.genesis.schemes.replies });
  expect(later.lossOf(3)).toContain("3 of its 3 members have joined or got new keys");
  expect(later.lossOf(4)).toBeNull();

  const foreign = new FollowedEpochs(dir, describeCluster(present(members[1], "members").genesis));
  await expect(PageWriter.open(dir, (last) => foreign.resume(last))).rejects.toThrow("another cluster");
});

test("an audit that ends with an epoch writes an export, from which another audit continues", async () => {
  const state = join(dir, "state.export");
  const auditInto = () => auditHistory({ dir, state, services: async () => services() });
  for (const last of [2, 5]) {
    await follow([[0, last, 1]]);
    expect(await auditInto()).toMatchObject({ finding: null, holdsThrough: last, state: null });
    expect(existsSync(state)).toBe(false);
  }
  await follow([[0, 3, 0]]);
  expect(await auditInto()).toMatchObject({ finding: null, later: null, state });
  expect(await readExportFile(state)).toMatchObject({ epoch: 1, slot: 3, state: handover.state });
  const written = readFileSync(state);
  await follow(WHOLE);
  writeFileSync(state, written);
  expect(await audit(state)).toMatchObject({ finding: null, after: 3, holdsThrough: 5, commands: 2 });
  await expect(
    auditHistory({ dir, state: join(dir, FILE), services: async () => services() }),
  ).rejects.toThrow("is no export, so it is not replaced: choose another --state");
});

test("without the bridge, a history that needs it is verified and not executed", async () => {
  const causes = [{ kind: "level", text: "it is old" }] as const;
  const older = { ...services(), prepare: () => Promise.reject(new OlderDataError(undefined, causes)) };
  await follow(WHOLE);
  expect(await audit(undefined, older)).toMatchObject({
    finding: null,
    holdsThrough: 0,
    commands: 0,
    certificates: 3,
    unexecuted: { first: 1, last: 5, causes },
    changes: [{ isExecuted: false }],
  });
  await follow([
    [0, 2, 0],
    [3, 5, 0],
  ]);
  expect(await audit(undefined, older)).toMatchObject({
    finding: { kind: "uncertified" },
    unexecuted: { last: 2 },
  });
});

const LATER_LEVEL = NEWEST_FEATURE_LEVEL + 1;

/** A description as a later version may write it. */
function withLaterLevel(bytes: Uint8Array): Uint8Array {
  const { client, genesis: next } = decodeJson(bytes) as Record<string, Record<string, Json>>;
  return encodeJson({
    client: { ...client, featureLevel: LATER_LEVEL, unknown: true },
    genesis: { ...next, format: 99, parameters: { featureLevel: LATER_LEVEL, unknown: 1 }, unknown: [] },
  });
}

/** Records a raise in slot 3, and a record of an unknown kind in slot 4. */
async function recordRaise(): Promise<{ raise: Handover; root: number }> {
  const recorded = [...slots];
  onTestFinished(() => void Object.assign(slots, recorded));
  const approved = changeTo(present(members[1], "members").genesis, withLaterLevel);
  const execute = replicaOf(genesis);
  execute(1, { client: CLIENT, timestamp: 1, operations: [commandOf("a")] });
  execute(2, { client: CLIENT, timestamp: 2, operations: [encodeReconfiguration(approved)] });
  const { tree } = execute(3, readyFields(CLIENT, { epoch: 1, serial: 1, change: approved.digest }));
  slots[4] = Buffer.concat(frameOf(Uint8Array.of(4, 0, 0, 0, 0, 0, 200)));
  return {
    raise: await signed({ slot: 3, state: present(tree.digest, "a digest"), approved }),
    root: tree.id,
  };
}

test("an audit ends before a later feature level, whose keys count, and writes the handover's state", async () => {
  const { raise, root } = await recordRaise();
  const state = join(dir, "state.export");
  const auditInto = (given = services()) => auditHistory({ dir, state, services: async () => given });
  await follow(WHOLE, raise);
  saveHandover(dir, 2, Uint8Array.of(1, 2, 3));
  expect(await auditInto()).toMatchObject({
    finding: null,
    holdsThrough: 3,
    commands: 2,
    later: { epoch: 1, featureLevel: LATER_LEVEL, after: 3 },
    state,
  });
  const header = {
    identity: identityOf(genesis),
    handovers: [encodeHandover(raise)],
    anchor: null,
    word: null,
  };
  const chunks = exportChunks({ ...header, slot: 3, state: raise.state }, { nodes, root });
  expect(readFileSync(state)).toEqual(Buffer.concat([...chunks]));

  await follow(WHOLE, raise);
  expect(await auditInto(services("otherwise"))).toMatchObject({
    finding: { slot: 3 },
    later: null,
    state: null,
  });
  await follow([[0, 4, 0]], raise);
  expect((await auditInto()).finding).toMatchObject({ kind: "uncertified" });
  await follow([[0, 2, 0]], raise);
  expect(await auditInto()).toMatchObject({ finding: null, holdsThrough: 2, later: null, state: null });
});

test("a mirror writes the slot that raises the level, saves the handover's state, and ends", async () => {
  const { raise } = await recordRaise();
  await follow(WHOLE, raise);
  const epochs = new HistoryEpochs(identityOf(genesis));
  await epochs.read(dir);
  const records = [1, 2, 3].flatMap((slot) => recordsIn(Buffer.from(present(slots[slot], "a slot")), slot));
  const written: number[] = [];
  const saved = new SavedState(dir, () => true);
  await using keys = new EpochKeys(epochs);
  const view = () => ({ form: "collections", collections: new Map() });
  const replay = new MirrorReplay({
    epochs,
    keys,
    nodes: saved,
    start: null,
    isPartitioned: false,
    services: { ...services(), current: { state: { view } } as never },
    writer: { write: async ({ slot }: Update) => void written.push(slot) } as never,
    feed: {
      async *slotsAfter() {
        yield { records, through: 3 };
      },
    } as never,
  });
  expect(await replay.run(5, Number.POSITIVE_INFINITY)).toBe("done");
  await saved.close();
  expect(written).toEqual([0, 3]);
  const reopened = new SavedState(dir, () => true);
  expect(reopened.checkpoint).toMatchObject({ epoch: 1, slot: 3, opensEpoch: true });
  await reopened.close();
  expect(recordsIn(Buffer.concat(slots.slice(3)), 3).map(({ seq }) => seq)).toEqual([3, 3]);
});
