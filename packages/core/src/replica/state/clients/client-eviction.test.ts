import { hash } from "node:crypto";
import { expect, test } from "vitest";
import { FaultModel } from "../../../kernel/fault-model.ts";
import { CLOCK_TIMESTAMP_MAX, COUNTER_MAX } from "../../../kernel/ids.ts";
import { KeyValue } from "../../../key-value/key-value.ts";
import { defaultParameters } from "../../../parameters.ts";
import type { Entries } from "../../../state-tree/state-tree.ts";
import { decodeReplicaMessage, encodeReplicaMessage } from "../../../wire/clients/client-protocol.ts";
import { RefusalCode } from "../../../wire/clients/reply.ts";
import { Request } from "../../../wire/clients/request.ts";
import { encodeBatch } from "../../../wire/peers/batch.ts";
import { AssignRequest } from "../../../wire/peers/messages.ts";
import { createExecutionState } from "../../execution/execution-state.ts";
import type { Executor } from "../../execution/executor.ts";
import { KeptReplies } from "../retention/kept-replies.ts";
import { ClientPart, findPart } from "../tree/tree-parts.ts";
import { ClientTable, defaultCoordinatorOf } from "./client-table.ts";

const N = 3;
const NOW = 1e14;
const digestOf = (bytes: Uint8Array | string): string => hash("sha256", bytes, "binary");
const keyOf = (number: number): string => digestOf(`client ${number}`);
const recordsOf = (table: ClientTable) => [new Map(table.takeRecords(true)), table.floorRecord()];

/** An executor with its client table, and the table's entries in the state. */
class Stage {
  readonly table: ClientTable;
  readonly stored = new Map<string, { key: Uint8Array; value: Uint8Array }>();
  readonly part: ClientPart;
  readonly executor: Executor;
  readonly moved: string[] = [];
  #seq = 0;

  constructor(clientsMax: number) {
    const nameOf = (key: Uint8Array): string => Buffer.from(key).toString("latin1");
    const entries = {
      put: (key: Uint8Array, value: Uint8Array) => this.stored.set(nameOf(key), { key, value }).size > 0,
      delete: (key: Uint8Array) => this.stored.delete(nameOf(key)),
    };
    const { executor, clients } = createExecutionState({
      self: 0,
      faults: FaultModel.hybrid(N),
      isPartitioned: () => false,
      replies: "plain",
      hash: digestOf,
      clientPolicy: { type: "anyone", clientsMax },
      parameters: defaultParameters(N, { pipeline: 4 }),
      service: new KeyValue(),
      push: () => {},
      evicted: (moved) => void this.moved.push(...moved),
    });
    this.executor = executor;
    this.table = clients;
    this.part = new ClientPart(clients, entries as Entries);
  }

  /** Whether the client's request executes. */
  run(client: number, timestamp: number): boolean {
    const fields = { client: keyOf(client), timestamp, operations: [Uint8Array.of(9)] };
    const request = Request.create(fields, digestOf, () => new Uint8Array(64));
    request.valid = true;
    this.#seq += 1;
    const value = encodeBatch([request], digestOf);
    return this.executor.execute({ seq: this.#seq, entry: 0, coordinator: 0, value }) !== null;
  }

  /** Whether the client's assignment to a replica other than its first coordinator executes. */
  assign(client: number, nonce: number): boolean {
    const coordinator = (defaultCoordinatorOf(keyOf(client), N) + 1) % N;
    const request = new AssignRequest({
      client: keyOf(client),
      coordinator,
      nonce,
      signature: new Uint8Array(64),
    });
    request.valid = true;
    return this.executor.assign(request);
  }
}

test("short-lived clients make room for each other, and the state does not grow", () => {
  const stage = new Stage(128);
  for (let client = 0; client < 3_000; client += 1) {
    expect(stage.run(client, NOW + client)).toBe(true);
    if (client % 50 === 0) stage.part.copyToTree(false);
    expect(Math.max(stage.table.size, stage.stored.size - 1)).toBeLessThanOrEqual(128);
  }
  for (let client = 0; client < 3_000; client += 7) expect(stage.run(client, NOW + client)).toBe(false);
});

test("an evicted client's old requests and assignments do not execute after it has come back", () => {
  const stage = new Stage(2);
  expect([stage.run(0, 10), stage.assign(0, 11), stage.run(1, 20), stage.run(2, 30)]).not.toContain(false);
  expect(stage.moved).toEqual([keyOf(0)]);
  expect(stage.assign(0, 11)).toBe(false);
  expect(stage.assign(0, 40)).toBe(true);
  expect(stage.run(0, 10)).toBe(false);
  expect(stage.table.hasExpired(keyOf(0), 10)).toBe(true);
  expect(stage.run(0, 41)).toBe(true);
});

test("a client whose clock is far ahead does not lock other clients out", () => {
  const stage = new Stage(8);
  expect(stage.run(0, CLOCK_TIMESTAMP_MAX)).toBe(true);
  for (let client = 1; client < 100; client += 1) expect(stage.run(client, NOW + client)).toBe(true);
  expect(stage.table.latest(keyOf(100))).toBeLessThan(NOW + 100);
  expect(stage.run(0, CLOCK_TIMESTAMP_MAX)).toBe(false);
});

test("a table full of keys with the highest timestamps leaves timestamps for other clients", () => {
  const stage = new Stage(8);
  for (let client = 0; client < 100; client += 1) {
    expect([stage.run(client, COUNTER_MAX), stage.assign(client, COUNTER_MAX)]).toEqual([false, false]);
    expect(stage.run(client, CLOCK_TIMESTAMP_MAX + 1 + client)).toBe(true);
  }
  expect(stage.run(100, stage.table.latest(keyOf(100)) + 1)).toBe(true);
});

test("clients whose clocks are behind execute at the advised timestamp, though other clients come first", () => {
  const stage = new Stage(128);
  for (let client = 0; client < 200; client += 1) stage.run(client, NOW + client);
  const underWay: (readonly [number, number])[] = [];
  for (let client = 200; client < 2_000; client += 1) {
    underWay.push([client, stage.table.latest(keyOf(client)) + 1]);
    const oldest = underWay.length > 16 ? underWay.shift() : undefined;
    if (oldest !== undefined) expect(stage.run(...oldest)).toBe(true);
  }
});

test("a loaded table has the floor, and evicts the same clients", () => {
  const original = new Stage(8);
  const loaded = new Stage(8);
  for (let client = 0; client < 20; client += 1) {
    original.run(client, NOW + Math.floor(client / 4) + Number(client > 8));
    original.part.copyToTree(false);
    loaded.run(100 + client, 2 * NOW + client);
  }
  loaded.part.load(findPart(original.stored.values()));
  expect(loaded.run(0, NOW)).toBe(false);
  original.run(0, NOW);
  for (let client = 20; client < 26; client += 1) {
    for (const stage of [original, loaded]) stage.run(client, NOW + 100);
    expect(recordsOf(loaded.table)).toEqual(recordsOf(original.table));
  }
});

test("a client's latest request has expired when its reply is dropped, so that the client does not sign it again", () => {
  const table = new ClientTable(N, 4, new KeptReplies(1));
  const reply = {
    timestamp: 5,
    request: keyOf(0),
    seq: 1,
    entry: 0,
    index: 0,
    count: 1,
    path: [],
    results: [],
  };
  for (const client of [0, 1]) table.record(keyOf(client), { ...reply });
  expect(table.reply(keyOf(0), 5)).toBeUndefined();
  expect(table.hasExpired(keyOf(0), 5)).toBe(true);
});

test("an expiry is encoded as Busy with a mark", () => {
  const refusal = { type: "refusal", client: keyOf(0), timestamp: 5, coordinator: 2 } as const;
  const expired = encodeReplicaMessage({ ...refusal, code: RefusalCode.Expired });
  expect(expired.at(-3)).toBe(RefusalCode.Busy);
  expect(decodeReplicaMessage(expired)).toEqual({ ...refusal, code: RefusalCode.Expired });
});
