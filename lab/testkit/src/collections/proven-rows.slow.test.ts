// Proofs of the entries of collections, before, during and after the move into the tree of level 10.
import { present } from "@destiny/core/kernel/invariant";
import {
  decodeProvenEntry,
  encodeProvenEntry,
  openProvenEntry,
  type ProvenEntry,
  proveEntry,
} from "@destiny/core/replica/checkpoints/proven-entry";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import type { Anchor } from "@destiny/core/wire/peers/anchor";
import { DecodeError } from "@destiny/core/wire/reader";
import { decodeUtf8, encodeUtf8 } from "@destiny/core/wire/utf8";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { z } from "zod";
import { request, Stage } from "../time/stage.ts";

const ROWS = 1_500;
const NOTE = "ü".repeat(100);
const Row = z.object({ note: z.string(), amount: z.number() });
const definition = defineService({
  name: "rows",
  rules: "0.7",
  collections: {
    rows: collection(Row)
      .withSums("amount")
      .withIndexes({ parity: ({ amount }) => amount % 2 }),
  },
  commands: {
    write({ rows }, writes: [string, number][]) {
      for (const [key, amount] of writes) rows.set(key, { note: NOTE, amount });
    },
  },
});

const jsonOf = (amount: number): string => JSON.stringify({ amount, note: NOTE });

/** A state that level 9 has filled. */
class Filled {
  stage!: Stage;
  service!: Service;

  constructor() {
    this.#open(9);
    this.write([["📦", 1]]);
    for (let first = 0; first < ROWS; first += 500)
      this.write(Array.from({ length: 500 }, (_, at) => [`${first + at}`, first + at]));
  }

  raise(): void {
    this.#open(10, { after: this.stage, epoch: { number: 1, slotsBefore: this.stage.seq } });
  }

  write(writes: [string, number][]): void {
    const operation = encodeOperation(OperationKind.Command, definition.command("write", writes));
    this.stage.execute(request("ann", this.stage.seq + 1, [operation]));
  }

  /** Runs rounds and checkpoints until all rows have their new form. */
  finishMove(): void {
    while (this.stage.state.quota.sizes.move !== undefined) this.stage.agree(this.stage.seq);
    this.stage.checkpoint();
    while (this.service.state.background?.isPending()) this.stage.agree(this.stage.seq);
  }

  proofs(): (name: string) => ProvenEntry {
    const { root, snapshot } = this.stage.checkpoint();
    const none = new Uint8Array(0);
    const anchor = { part: none, proof: { seq: 1, root, aggregate: none } } as Anchor;
    return (name) => present(proveEntry(encodeUtf8(name), anchor, snapshot, { hash: digestOf }), "a proof");
  }

  #open(featureLevel: number, options?: ConstructorParameters<typeof Stage>[1]): void {
    this.service = definition.create();
    this.service.state.setFeatureLevel?.(featureLevel, undefined, options !== undefined);
    this.stage = new Stage({ featureLevel }, { service: this.service, ...options });
  }
}

function open(proof: ProvenEntry, name: string): string | undefined {
  const value = openProvenEntry(decodeProvenEntry(encodeProvenEntry(proof)), encodeUtf8(name), digestOf);
  return value && decodeUtf8(value);
}

function provenValues(state: Filled): (string | undefined)[] {
  const prove = state.proofs();
  return ["rows:0", "rows:999", "rows:📦", "rows:7+"].map((name) => open(prove(name), name));
}

const hasText = ({ nodes }: ProvenEntry, text: string): boolean => Buffer.concat(nodes).includes(text);

test("a proof shows the stored row of level 9, and the row's JSON during and after the move", () => {
  const state = new Filled();
  const stored = provenValues(state);
  const values = [jsonOf(0), jsonOf(999), jsonOf(1), undefined];
  expect(stored[1]).toMatch(/^=999;@\[/);
  expect(stored.map((row) => row?.split("\n").at(-1))).toEqual(values);
  state.raise();
  state.stage.agree(1);
  expect(state.stage.state.quota.sizes.move).toBeDefined();
  expect(provenValues(state)).toEqual(values);
  state.finishMove();
  expect(hasText(state.proofs()("rows:999"), '"amount":')).toBe(false);
  expect(provenValues(state)).toEqual(values);
});

test("only the proof of a row has the catalog, and other names keep their bytes", () => {
  const state = new Filled();
  state.raise();
  state.finishMove();
  const prove = state.proofs();
  expect(prove("rows:7").nodes.length).toBeGreaterThan(prove("rows:7+").nodes.length);
  expect(JSON.parse(open(prove("##"), "##") ?? "").layouts).toMatchObject([{ name: "rows" }]);
});

test.for([9, 10])("a proof of level %i cannot hide or change an entry or its layout", (level) => {
  const state = new Filled();
  if (level === 10) {
    state.raise();
    state.finishMove();
  }
  const old = state.proofs()("rows:7").nodes;
  state.write([["7", 9]]);
  const prove = state.proofs();
  const proof = prove("rows:7");
  const { nodes } = proof;
  expect(open(proof, "rows:7")).toContain(jsonOf(9));
  const changed = (node: Uint8Array): Uint8Array => node.with(1, (node[1] as number) ^ 1);
  for (const forged of [
    old,
    prove("rows:1499").nodes,
    [...nodes, ...nodes.slice(-1)],
    ...nodes.map((_, at) => nodes.slice(0, at)),
    ...nodes.map((node, at) => nodes.with(at, node.length > 1 ? changed(node) : Uint8Array.of(0))),
  ])
    expect(() => openProvenEntry({ ...proof, nodes: forged }, encodeUtf8("rows:7"), digestOf)).toThrow(
      DecodeError,
    );
});
