import { hash } from "node:crypto";
import { ModelDisk } from "@destiny/testkit/state/model-disk";
import { expect, test } from "vitest";
import { KeyValue } from "../../../key-value/key-value.ts";
import { encodePut } from "../../../key-value/plain-operations.ts";
import type { PagedState } from "../../../service/interface/service.ts";
import { HotNodes } from "../../../state-tree/hot-nodes.ts";
import { Anchor, openAnchor } from "../../../wire/peers/anchor.ts";
import { CheckpointProof } from "../../../wire/peers/progress.ts";
import type { StatePages } from "../../../wire/peers/state-transfer.ts";
import { DecodeError } from "../../../wire/reader.ts";
import { ClientTable } from "../../state/clients/client-table.ts";
import { type Task, TreeCollecting } from "../transfer/tree-collecting.ts";
import type { TakenState } from "./taken-state.ts";
import { TreeForm } from "./tree-form.ts";

const digestOf = (bytes: Uint8Array): string => hash("sha256", bytes, "binary");
const client = (i: number): string => digestOf(Uint8Array.of(i));

/** One page, which says a number. */
class Counter implements PagedState {
  readonly pageCount = 1;
  value = 0;
  takeDirty = (): readonly number[] => [0];
  page = (): Uint8Array => Uint8Array.of(this.value);
  load([page]: readonly Uint8Array[]): void {
    this.value = page?.[0] ?? 0;
  }
}

/** A replica's state, and its disk. */
class Stage {
  readonly service = new KeyValue();
  readonly clients = new ClientTable(3, 4);
  readonly epoch = new Counter();
  readonly disk: ModelDisk;
  readonly nodes: HotNodes;
  readonly form: TreeForm;
  /** The latest checkpoint, as the disk has it. */
  pages: readonly Uint8Array[] = [];
  #seq = 0;

  constructor(disk: ModelDisk = new ModelDisk(), seq = 0) {
    this.disk = disk;
    this.#seq = seq;
    this.nodes = new HotNodes(digestOf, disk, 100_000);
    const { clients, epoch } = this;
    this.form = new TreeForm(this.nodes, { clients, epoch, service: this.service.state });
  }

  put(from: number, to: number, fill: number): this {
    for (let i = from; i < to; i += 1)
      this.service.apply(encodePut(`key ${i}`, new Uint8Array(300).fill(fill)));
    return this;
  }

  delete(from: number, to: number): this {
    for (let i = from; i < to; i += 1) this.service.state.delete(`key ${i}`);
    return this;
  }

  answered(who: number, timestamp: number, bytes = 10): this {
    const reply = { timestamp, request: client(0), seq: timestamp, entry: 0, index: 0, count: 1, path: [] };
    this.clients.record(client(who), { ...reply, results: [new Uint8Array(bytes).fill(timestamp)] });
    return this;
  }

  take(): TakenState {
    return this.save(taken(this));
  }

  save(taken: TakenState, kept: readonly number[] = []): TakenState {
    const { pages, pageCount } = taken.saved;
    expect(pages.map(({ index }) => index)).toEqual(Array.from({ length: pageCount }, (_, index) => index));
    this.pages = pages.map(({ bytes }) => bytes);
    this.#seq += 1;
    this.disk.save(this.#seq, taken.saved, kept);
    return taken;
  }

  /** What a restart makes of the disk, which it does not share. */
  restarted(): Stage {
    const disk = new ModelDisk();
    for (const [id, bytes] of this.disk.nodes) disk.write(id, bytes);
    const again = new Stage(disk, this.#seq);
    const { part, taken } = again.form.restore(this.pages);
    expect([...part]).toEqual([7]);
    again.save(taken);
    return again;
  }

  /**
   * Takes over another's state, as if it had been fetched. Returns how many bytes came, and went to the disk.
   */
  fetch(from: TakenState): { readonly came: number; readonly written: number; readonly taken: TakenState } {
    const anchor = anchorOf(from);
    const { end } = this.nodes;
    const options = { anchor, before: null, nodes: this.nodes, own: this.form.saved };
    const collecting = new TreeCollecting(options);
    const tasks: Task[] = [collecting.opening];
    let came = 0;
    const port = {
      send: (_to: number, message: StatePages) => {
        for (const { length } of message.pieces) came += length;
        tasks.push(...collecting.take(tasks.shift() as never, message, 1).next);
      },
    };
    while (tasks.length > 0) {
      const request = collecting.request(tasks[0] as never, 1);
      expect(from.snapshot.answer(1, request as never, port as never)).toBe(true);
    }
    const taken = this.save(this.form.install(anchor, collecting));
    return { came, written: this.nodes.end - end, taken };
  }
}

/** A checkpoint that the disk does not have yet. */
function taken({ form }: Stage): TakenState {
  return form.take(Uint8Array.of(7)).advance(Number.POSITIVE_INFINITY) as TakenState;
}

function anchorOf({ root, opening }: TakenState): Anchor {
  const proof = new CheckpointProof({ seq: 8, root, aggregate: new Uint8Array(48) });
  return new Anchor({ proof, part: Uint8Array.of(7), ...opening });
}

test("every part of the state is in the root, and an anchor opens to the orderer's part", () => {
  const base = (): Stage => new Stage().put(0, 50, 1).answered(1, 1);
  const roots = [
    base().take(),
    base().put(3, 4, 2).take(),
    base().delete(3, 4).take(),
    base().answered(1, 2).take(),
    (() => {
      const stage = base();
      stage.epoch.value = 1;
      return stage.take();
    })(),
  ];
  expect(new Set(roots.map(({ root }) => root)).size).toBe(5);
  for (const each of roots) expect(openAnchor(anchorOf(each), digestOf)).toEqual(Uint8Array.of(7));
  expect(base().take().root).toBe(roots[0]?.root);
});

test("a checkpoint has the state of its start, although commands execute while it is hashed", () => {
  const stage = new Stage().put(0, 2_000, 1).answered(1, 1);
  const taking = stage.form.take(Uint8Array.of(7));
  const expected = new Stage().put(0, 2_000, 1).answered(1, 1).take().root;
  let done = taking.advance(1);
  for (let i = 0; done === null; i += 1) {
    stage.put(i % 2_000, (i % 2_000) + 1, 2).delete((i * 7) % 2_000, ((i * 7) % 2_000) + 1);
    done = taking.advance(10_000);
  }
  expect(done.root).toBe(expected);
  stage.save(done);
  expect(stage.restarted().take().root).toBe(expected);
});

test("the disk gets what has changed, and gives back the whole state after any number of checkpoints", () => {
  const stage = new Stage().put(0, 3_000, 1);
  for (let i = 1; i < 40; i += 1) stage.answered(i, 1, 100_000);
  stage.take();
  const before = stage.disk.nodes.size;
  const { end } = stage.nodes;
  stage.put(5, 6, 9).answered(1, 2).take();
  expect(stage.nodes.end - end).toBeLessThan(15);
  expect(stage.disk.nodes.size).toBeLessThan(before + 3);
  for (let round = 0; round < 12; round += 1) {
    stage
      .put(round * 200, round * 200 + 150, round)
      .delete(round * 90, round * 90 + 300)
      .answered(round, 200 + round);
    const { root } = stage.take();
    const again = stage.restarted();
    expect(again.take().root).toBe(root);
    expect(again.clients.last(client(round))).toBe(200 + round);
    // It goes on as if nothing had happened.
    expect(
      again
        .put(1, 9, 77)
        .answered(50, 1 + round)
        .take().root,
    ).toBe(
      stage
        .put(1, 9, 77)
        .answered(50, 1 + round)
        .take().root,
    );
    expect(again.restarted().take().root).toBe(stage.restarted().take().root);
  }
});

test("peers get the original content of an older checkpoint for as long as the disk keeps it", () => {
  const stage = new Stage().put(0, 1_000, 1).answered(1, 1);
  const { root } = stage.take();
  const then = stage.pages;
  stage.save(taken(stage.put(500, 1_500, 2).delete(0, 400).answered(1, 2)), [1]);
  stage.save(taken(stage.put(500, 700, 3)), [1]);
  const again = new Stage(stage.disk);
  again.form.restore(stage.pages);
  const snapshot = again.form.olderSnapshot({ seq: 1, pages: then }, stage.pages);
  const old = new Stage().put(0, 1_000, 1).answered(1, 1).take();
  expect(new Stage().fetch({ ...old, snapshot }).taken.root).toBe(root);
  const size = stage.disk.nodes.size;
  stage.save(taken(stage.put(1, 2, 3)), []);
  expect(stage.disk.nodes.size).toBeLessThan(size * 0.8);
  expect(stage.restarted().take().root).toBe(stage.take().root);
});

test("many changes are written to the disk between checkpoints, and the digest stays the same", () => {
  const stage = new Stage();
  const other = new Stage();
  const value = new Uint8Array(100_000);
  for (let round = 0; round < 2; round += 1) {
    for (let i = 0; i < 1_000; i += 1) {
      const put = encodePut(`key ${(i * 7) % 900}`, value.fill(i + round));
      for (const { service } of [stage, other]) service.apply(put.slice());
      stage.form.writeEarly(500_000);
    }
    const { end } = stage.nodes;
    expect(end).toBeGreaterThan(200);
    expect(stage.take().root).toBe(other.take().root);
    expect(stage.restarted().take().root).toBe(other.take().root);
  }
  expect(stage.disk.nodes.size).toBe(other.disk.nodes.size);
});

test("hashing keeps pace with batches that change more than a slice, so the next checkpoint finds the previous one done", () => {
  const stage = new Stage().put(0, 3_000, 1);
  const taking = stage.form.take(new Uint8Array(0));
  const SLICE_BYTES = 10_000;
  let batches = 0;
  for (; taking.advance(SLICE_BYTES) === null; batches += 1) stage.put(50 * batches, 50 * batches + 50, 2);
  // The checkpoint has about 1 MB of pages, and each batch changes about 130 kB.
  expect(batches).toBeGreaterThan(2);
  expect(batches).toBeLessThan(10);
});

test("while the disk is busy, hashing only follows the commands, unless it must end", () => {
  const stage = new Stage(Object.assign(new ModelDisk(), { isBusy: true })).put(0, 3_000, 1);
  const taking = stage.form.take(new Uint8Array(0));
  const { end } = stage.nodes;

  expect(taking.advance(10_000_000)).toBeNull();
  expect(stage.nodes.end).toBe(end);
  stage.put(0, 50, 2);
  expect(taking.advance(10_000_000)).toBeNull();
  expect(stage.nodes.end).toBeGreaterThan(end);
  expect(taking.advance(Number.POSITIVE_INFINITY)).not.toBeNull();
});

test("a state that comes from others costs what differs, on the way and on the disk", () => {
  const source = new Stage().put(0, 3_000, 1).answered(1, 1);
  source.take();
  const late = source.restarted();
  const newest = source.put(10, 13, 2).delete(100, 102).answered(1, 2).take();
  late.put(50, 60, 5).take(); // It has gone astray meanwhile, which a correct replica never does.
  late.put(70, 80, 5);
  const { came, written, taken: installed } = late.fetch(newest);
  expect(installed.root).toBe(newest.root);
  expect(came).toBeLessThan(150_000);
  expect(written).toBeLessThan(60);
  expect(late.take().root).toBe(newest.root);
  expect(late.restarted().take().root).toBe(newest.root);
  expect(late.clients.last(client(1))).toBe(2);
  const empty = new Stage();
  expect(empty.fetch(newest).taken.root).toBe(newest.root);
  expect(empty.restarted().put(1, 2, 3).take().root).toBe(late.restarted().put(1, 2, 3).take().root);
});

test("the disk's pages in another form are refused, and say so", () => {
  expect(() => new Stage().form.restore([])).toThrow(DecodeError);
  expect(() => new Stage().form.restore([Uint8Array.of(7), Uint8Array.of(1, 0, 0, 0)])).toThrow(/no tree/);
});
