import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodeGet } from "@destiny/core/key-value/plain-operations";
import { defaultParameters } from "@destiny/core/parameters";
import { TreeForm } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { createExecutionState } from "@destiny/core/replica/execution/execution-state";
import type { Executor } from "@destiny/core/replica/execution/executor";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { ModelDisk } from "@destiny/testkit/state/model-disk";
import { expect, test } from "vitest";

setFlagsFromString("--expose-gc");
const collectGarbage = runInNewContext("gc") as () => void;

const BATCH = 4;
const CHECKPOINT_CLIENTS = 50_000;
const HOT_BYTES = 8_388_608;
const operations = [encodeOperation(OperationKind.Query, encodeGet("key"))];

/** The only request of a client. Later clients have later timestamps. */
function requestOf(number: number): Request {
  const fields = { client: digestOf(Buffer.from(`${number}`)), timestamp: 1e14 + number, operations };
  const request = Request.create(fields, digestOf, () => new Uint8Array(64));
  request.valid = true;
  return request;
}

/** A replica's execution and state with the default parameters, without ordering and connections. */
class Stage {
  readonly #disk = new ModelDisk();
  readonly #form: TreeForm;
  readonly #executor: Executor;
  #served = 0;

  constructor() {
    const parameters = defaultParameters(3);
    const state = createExecutionState({
      self: 0,
      faults: FaultModel.hybrid(3),
      isPartitioned: () => false,
      replies: "plain",
      hash: digestOf,
      parameters,
      service: new KeyValue(),
      push: () => {},
      clientPolicy: { type: "anyone", clientsMax: parameters.clientsMax },
    });
    this.#form = new TreeForm(new HotNodes(digestOf, this.#disk, HOT_BYTES), state);
    this.#executor = state.executor;
  }

  /** Serves new clients until so many were served, and measures the heap and the saved state in bytes. */
  serveUpTo(clients: number): { readonly heap: number; readonly state: number } {
    while (this.#served < clients) {
      const requests = Array.from({ length: BATCH }, (_, index) => requestOf(this.#served + index));
      this.#served += BATCH;
      const value = encodeBatch(requests, digestOf);
      this.#executor.execute({ seq: this.#served, entry: 0, coordinator: 0, value });
      if (this.#served % CHECKPOINT_CLIENTS === 0) this.#checkpoint();
    }
    expect(this.#executor.commands).toBe(clients);
    collectGarbage();
    const state = [...this.#disk.nodes.values()].reduce((sum, { length }) => sum + length, 0);
    return { heap: process.memoryUsage().heapUsed, state };
  }

  #checkpoint(): void {
    const taking = this.#form.take(Uint8Array.of(0));
    let taken = taking.advance(HOT_BYTES);
    while (taken === null) taken = taking.advance(HOT_BYTES);
    this.#disk.save(this.#served, taken.saved);
  }
}

test("a million short-lived clients leave memory and state flat", () => {
  const stage = new Stage();
  const early = stage.serveUpTo(250_000);
  const late = stage.serveUpTo(1_000_000);
  expect(late.state).toBeLessThan(1.05 * early.state);
  expect(late.heap).toBeLessThan(1.15 * early.heap);
}, 900_000);
