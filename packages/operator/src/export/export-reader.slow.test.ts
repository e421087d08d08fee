import { Readable } from "node:stream";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { toHex } from "@destiny/core/wire/hex";
import { encodeHandover, type Handover, handoverClaim } from "@destiny/core/wire/members/handover";
import { APPROVED_RECONFIGURATION } from "@destiny/core/wire/members/reconfiguration";
import { encodeRoster, GENESIS_ROSTER } from "@destiny/core/wire/members/roster";
import { exportStatement } from "@destiny/core/wire/statement";
import { Writer } from "@destiny/core/wire/writer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { describeCluster, describeEpochs } from "@destiny/node/genesis/describe-cluster";
import { genesisAfter } from "@destiny/node/genesis/description";
import { clusterOf, identityOf, preambleOf } from "@destiny/node/genesis/genesis";
import {
  ExportError,
  type ExportHeader,
  encodeHeader,
  wordSubjectOf,
} from "@destiny/node/host/export/format";
import { bytesOf, ExportBed, treeOf } from "@destiny/testkit/node/export-bed";
import { afterAll, expect, test } from "vitest";
import { approve, approvedChangeOf } from "../changes/proposal.ts";
import { type ExportFacts, type ReadOptions, readExport } from "./export-reader.ts";

const bed = await ExportBed.make();
const stranger = await ExportBed.make();
afterAll(() => {
  for (const each of [bed, stranger]) each.remove();
});
const cluster = describeCluster(bed.genesis);
const identity = toHex(clusterOf(bed.genesis));
const small = treeOf(0);
const header = await bed.header(small);

function read(
  bytes: Uint8Array,
  options: ReadOptions = { cluster },
  chunkBytes = 65_536,
): Promise<ExportFacts> {
  const count = Math.ceil(bytes.length / chunkBytes);
  const chunks = Array.from({ length: count }, (_, i) =>
    bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes),
  );
  return readExport(Readable.from(chunks), options);
}

/** The handover of an upgrade to version 2 of a service, by default after slot 70. */
async function upgrade(seeds = [bed.administrator], signers = bed, slot = 70): Promise<Handover> {
  const next = { ...bed.genesis, identity, epoch: 1, service: { name: "shop", version: "2" } };
  const required = next.replicas.map(({ hostKey }) => hostKey);
  const proposal = { cluster: identity, epoch: 1, serial: 1, next, required, approvals: [] };
  const ended = {
    slot,
    state: small.state,
    approved: approvedChangeOf(approve(proposal, bed.genesis, seeds)),
  };
  return { ...ended, aggregate: await signers.certify(handoverClaim(ended, digestOf)) };
}

test.for([9, 10])(
  "a tree of level %i that is read in chunks of any size is exported again, byte for byte",
  async (level) => {
    const tree = treeOf(300, undefined, undefined, level);
    const own = await bed.header(tree);
    const bytes = bytesOf(own, tree);
    for (const chunkBytes of [61, 4_096, bytes.length]) {
      const nodes = new MemoryNodes();
      let root = 0;
      const sink = (record: Uint8Array): number => {
        root += 1;
        nodes.write(root, record);
        return root;
      };
      const facts = await read(bytes, { cluster, sink }, chunkBytes);
      expect(facts).toMatchObject({ cluster: identity, slot: 64, survivor: null, bytes: bytes.length });
      expect(bytesOf(own, { nodes, root }).equals(bytes)).toBe(true);
    }
  },
);

test.for([
  [9, "1", "4"],
  [10, "4", "1"],
] as const)(
  "the export of a tree of level %i has format %s, and is refused as format %s",
  async ([level, own, other]) => {
    const tree = treeOf(0, undefined, undefined, level);
    const bytes = bytesOf(await bed.header(tree), tree);
    expect(bytes.toString("latin1", 0, 17)).toBe(`DESTINY EXPORT ${own}\n`);
    await expect(read(bytes.fill(other, 15, 16))).rejects.toThrow("its first line does not fit the tree");
    await expect(read(bytes.fill("7", 15, 16))).rejects.toThrow("needs a newer Destiny");
  },
);

test("a certified state with a malformed node is refused with the cause", async () => {
  const root = Uint8Array.of(0xff);
  const own = await bed.header({ ...small, state: digestOf(root) });
  const bytes = Buffer.concat([encodeHeader(own, true), new Writer().bytes(root).finish()]);
  await expect(read(bytes)).rejects.toThrow(/none that this version can read: at byte \d+, it has no branch/);
});

test("a file is refused if any byte is changed, and if it is cut anywhere or goes on", async () => {
  const bytes = bytesOf(header, small);
  const inTree = encodeHeader(header, true).length;
  for (let at = 0; at < bytes.length; at += at < 64 || at >= inTree ? 1 : 17) {
    const changed = Buffer.from(bytes);
    changed[at] = (bytes[at] as number) ^ 1;
    await expect(read(changed, {}), `byte ${at}`).rejects.toThrow(/has been changed/);
    if (at % 4 === 0) await expect(read(bytes.subarray(0, at), {})).rejects.toThrow(`it ends at byte ${at}`);
  }
  await expect(read(Buffer.concat([bytes, Buffer.alloc(1)]))).rejects.toThrow("goes on after its end");
});

test("a well-formed header is refused if its certificate does not cover the slot and the tree", async () => {
  const other = treeOf(1);
  const forged: [ExportHeader, typeof other][] = [
    [{ ...header, slot: 65 }, small],
    [{ ...header, state: other.state }, other],
    [{ ...header, anchor: null }, small],
    [{ ...header, anchor: await stranger.anchor(small, 64) }, small],
  ];
  for (const each of forged) await expect(read(bytesOf(...each))).rejects.toThrow("has not certified");
});

test("an export of another cluster is consistent, and is refused for this cluster", async () => {
  const bytes = bytesOf(await stranger.header(small), small);
  expect((await read(bytes, {})).cluster).toBe(toHex(clusterOf(stranger.genesis)));
  await expect(read(bytes)).rejects.toThrow(`client.json describes the cluster ${identity}`);
});

test("a genesis that only claims the cluster's identity is refused", async () => {
  const genesis = { ...stranger.genesis, format: 1, identity } as const;
  const claimed = {
    ...header,
    identity: identityOf(genesis),
    anchor: await stranger.anchor(small, 64, genesis),
  };
  await expect(read(bytesOf(claimed, small))).rejects.toThrow("hand-written");
});

test("a survivor's export is accepted only with that replica's signature", async () => {
  const word = { replica: 1, service: Buffer.from("null"), signature: new Uint8Array(0) };
  const unsigned = { ...header, anchor: null, word };
  const key = openEd25519().keyFromSeed(Buffer.from(bed.replicas[1]?.secrets.hostSeed ?? "", "hex"));
  const signature = key.sign(exportStatement(preambleOf(bed.genesis), "word", wordSubjectOf(unsigned)));
  const signed = { ...unsigned, word: { ...word, signature } };
  expect((await read(bytesOf(signed, small))).survivor).toBe(1);
  const ofOther = { ...signed, word: { ...signed.word, replica: 2 } };
  for (const forged of [unsigned, ofOther, { ...signed, slot: 65 }])
    await expect(read(bytesOf(forged, small))).rejects.toThrow(ExportError);
});

test("a later epoch is proven by handovers that the members have certified and the administrators approved", async () => {
  const handover = await upgrade();
  const later = { ...header, slot: 134, anchor: await bed.anchor(small, 64, genesisAfter(handover)) };
  const after = (each: Handover, fields: ExportHeader = later): Buffer =>
    bytesOf({ ...fields, handovers: [encodeHandover(each)] }, small);
  expect(await read(after(handover))).toMatchObject({
    epoch: 1,
    slot: 134,
    genesis: { service: { version: "2" } },
  });
  expect((await read(after(handover, { ...later, slot: 70, anchor: null }))).slot).toBe(70);
  for (const forged of [await upgrade([]), await upgrade([bed.administrator], stranger)])
    await expect(read(after(forged))).rejects.toThrow("the handover that ends epoch 0 is not valid");
});

test("with the newest client.json, the keys of an ended epoch certify no later slot and no second handover", async () => {
  const newest = { cluster: describeEpochs([bed.genesis, genesisAfter(await upgrade())]) };
  expect((await read(bytesOf(await bed.header(small, 70), small), newest)).slot).toBe(70);
  const late = bytesOf(await bed.header(small, 71), small);
  expect((await read(late)).slot).toBe(71);
  await expect(read(late, newest)).rejects.toThrow("retired keys have signed it: it has slot 71");
  const handovers = [encodeHandover(await upgrade(undefined, bed, 90))];
  const forked = bytesOf({ ...header, handovers, slot: 90, anchor: null }, small);
  expect((await read(forked)).epoch).toBe(1);
  await expect(read(forked, newest)).rejects.toThrow("contradicts client.json");
});

test("a genesis that copies the cluster's identity and public keys proves no state without a certificate", async () => {
  const copied = { ...bed.genesis, format: 1, identity } as const;
  expect((await read(bytesOf({ ...header, identity: identityOf(copied) }, small))).slot).toBe(64);
  const other = treeOf(1);
  const start = { slot: 64, state: toHex(other.state) };
  const forged = { ...header, identity: identityOf({ ...copied, start }), state: other.state, anchor: null };
  await expect(read(bytesOf(forged, other))).rejects.toThrow("hand-written");
});

test("a header with countless handovers is refused before they are decoded", async () => {
  const handovers = Array.from({ length: 65_537 }, () => new Uint8Array(0));
  await expect(read(bytesOf({ ...header, handovers }, small))).rejects.toThrow("its header does not match");
});

test("the state after an epoch's end belongs to the next version of the service", async () => {
  const page = new Writer().raw(encodeRoster(GENESIS_ROSTER)).u32(1).u48(64);
  APPROVED_RECONFIGURATION.write((await upgrade()).approved, page);
  const tree = treeOf(50, undefined, page.raw(Uint8Array.of(1, 1, 1)).finish());
  const bytes = bytesOf(await bed.header(tree), tree);
  for (const isPreview of [false, true])
    expect((await read(bytes, { isPreview })).genesis.service).toEqual({ name: "shop", version: "2" });
});
