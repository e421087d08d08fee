import { keyOf, request, Stage } from "@destiny/testkit/time/stage";
import { expect, test } from "vitest";
import { present } from "../../../kernel/invariant.ts";
import { encodeEtcdRequest } from "../../../key-value/etcd/requests.ts";
import { KeyValue } from "../../../key-value/key-value.ts";
import { encodePut } from "../../../key-value/plain-operations.ts";
import type { Parameters } from "../../../parameters.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import { decodeOutcome } from "../../../wire/clients/reply.ts";
import { toHex } from "../../../wire/hex.ts";
import { Writer } from "../../../wire/writer.ts";
import { SequenceOwners } from "./sequence-owners.ts";

const MIB = 1_048_576;
const VALUE_BYTES = MIB / 8;

/** A store with a revision log, whose clocks advance only while a call waits. */
class Store {
  stage: Stage;
  millis = 0;
  restarts = false;
  takesCheckpoints = false;
  clockOf = (_host: number): number => this.millis;
  readonly #parameters: Partial<Parameters>;
  #timestamp = 0;

  constructor(parameters: Partial<Parameters>) {
    this.#parameters = { shareBytes: MIB, ...parameters };
    this.stage = new Stage(this.#parameters, { service: new KeyValue() });
    this.#call("ann", encodeEtcdRequest({ type: "puts", puts: [] }));
  }

  /** Overwrites a key, and returns the seconds that the client has waited. */
  write(client: string, mebibytes: number): number {
    const start = this.millis;
    for (let bytes = 0; bytes < mebibytes * MIB; bytes += VALUE_BYTES)
      this.#call(client, encodePut(client, new Uint8Array(VALUE_BYTES)));
    return (this.millis - start) / 1_000;
  }

  heldBy(client: string) {
    const writers = this.stage.state.quota.status?.writers;
    return writers?.find(({ id }) => id === toHex(keyOf(client)));
  }

  #call(client: string, body: Uint8Array): void {
    this.#timestamp += 1;
    const operation = encodeOperation(OperationKind.Command, body);
    let [results] = this.stage.execute(request(client, this.#timestamp, [operation]));
    for (let rounds = 0; results === undefined && rounds < 20; rounds += 1) {
      if (this.restarts && rounds === 0)
        this.stage = new Stage(this.#parameters, { service: new KeyValue(), after: this.stage });
      // A restart takes a checkpoint, on whose moment the shape of the tree depends.
      else if (this.takesCheckpoints && rounds === 0) this.stage.checkpoint();
      this.millis += 50;
      const readings = [0, 1].map((host) => this.stage.reading(`host ${host}`, this.clockOf(host)));
      [results] = this.stage.execute(...readings);
    }
    expect(decodeOutcome(present(results?.[0], "a result")).ok).toBe(true);
  }
}

const NONE = { historyBytesKept: 1, retention: { events: 0, log: 0 } };

test.each([
  ["eventBytes", { ...NONE, retention: { events: 6 * MIB, log: 0 } }],
  ["historyBytes", { ...NONE, historyBytesKept: 6 * MIB }],
  ["logBytes", { ...NONE, retention: { events: 0, log: 6 * MIB } }],
] as const)("a client whose %s exceed its share is slowed while others have some", (field, parameters) => {
  const store = new Store(parameters);
  store.write("ann", 0.25);
  const kept = store.heldBy("ann")?.[field];
  expect(kept).toBeGreaterThan(VALUE_BYTES);
  // The share and one second's bytes are free.
  expect(store.write("bob", 5)).toBeCloseTo(3, 0);
  expect(store.heldBy("ann")?.[field]).toBe(kept);
  expect((store.heldBy("bob")?.[field] ?? 0) / MIB).toBeCloseTo(5, 0);
  expect(store.write("ann", 0.25)).toBe(0);

  store.write("bob", 8);
  expect(store.heldBy("ann")?.[field] ?? 0).toBe(0);
  expect((store.heldBy("bob")?.[field] ?? 0) / MIB).toBeCloseTo(6, 0);
  expect(store.write("bob", 3)).toBeLessThan(0.3);
});

test.each([
  [{}, 1],
  [{ shareBytes: 9 * MIB }, 0],
])("with the default retentions and %j, 8 MiB take %i s", (parameters, seconds) => {
  const store = new Store(parameters);
  store.write("ann", 0.25);
  expect(store.write("bob", 8)).toBeCloseTo(seconds, 0);
});

test("restarts and statuses change neither the counts nor the pace", () => {
  const [steady, restarted] = [false, true].map((restarts) => {
    const store = new Store({ historyBytesKept: 2 * MIB, retention: { events: 2 * MIB, compacted: 0 } });
    store.restarts = restarts;
    store.takesCheckpoints = true;
    for (let round = 0; round < 4; round += 1) {
      store.write("ann", 0.125);
      store.write("bob", 1);
      if (restarts) store.heldBy("bob");
    }
    expect(store.millis).toBeGreaterThan(1_000);
    return store.stage.checkpoint().root;
  });
  expect(restarted).toBe(steady);
});

test.each([
  ["disagree", (host: number) => host * 1e9],
  ["were set back", () => 1],
])("a slowed client proceeds while the clocks %s", (_, clockOf) => {
  const store = new Store({ retention: { events: 8 * MIB } });
  store.millis = 1e6;
  store.write("ann", 0.125);
  store.write("bob", 3);
  store.clockOf = clockOf;
  expect(store.write("bob", 2)).toBeGreaterThan(1);
});

test("many small writers neither hide a large one nor grow the counts without limit", () => {
  const owners = new SequenceOwners();
  for (let round = 0; round < 20_000; round += 1) {
    owners.append(keyOf(`${round}`), 100);
    owners.append(keyOf("bob"), 300);
    owners.fit(Math.min(owners.bytes, MIB));
  }
  expect(owners.partOf(keyOf("bob"), MIB) / MIB).toBeCloseTo(0.75, 2);
  const out = new Writer(256);
  owners.write(out);
  expect(out.length).toBeLessThan(50_000);
});
