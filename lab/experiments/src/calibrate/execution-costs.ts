import { randomBytes } from "node:crypto";
import { invariant, present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePutCommand } from "@destiny/core/key-value/plain-operations";
import { newClusterParameters } from "@destiny/core/parameters";
import { TreeForm } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { createExecutionState } from "@destiny/core/replica/execution/execution-state";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { KEYS, PAYLOAD_BYTES } from "./configurations.ts";

/** Commands in a batch that is measured. */
export const COMMANDS = 200;

const REPLICAS = 4;
/** Periods between checkpoints: until the runtime has compiled the code, and measured ones. */
const PERIODS = 2;
const VALUE = randomBytes(PAYLOAD_BYTES);

/** {@link COMMANDS} puts in so many requests, each of another client. */
export function requestsIn(requests: number, timestamp = 1): Request[] {
  const each = COMMANDS / requests;
  return Array.from({ length: requests }, (_, index) => {
    const operations = Array.from({ length: each }, (_, command) =>
      encodePutCommand(`load-${(timestamp * COMMANDS + index * each + command) % KEYS}`, VALUE),
    );
    const client = digestOf(Uint8Array.of(index));
    const request = Request.create({ client, timestamp, operations }, digestOf, () => new Uint8Array(64));
    request.valid = true;
    return request;
  });
}

/**
 * Micros of the processor that a batch of so many requests takes to execute on the state tree, with its part
 * of the checkpoints.
 */
export function executionMicros(requests: number): number {
  const parameters = newClusterParameters(REPLICAS);
  const state = createExecutionState({
    self: 0,
    parameters,
    replies: "proven",
    hash: digestOf,
    service: new KeyValue(),
    faults: present(loadedProtocol("dqpbft"), "DQPBFT").faults(REPLICAS),
    clientPolicy: { type: "anyone", clientsMax: parameters.clientsMax },
    isPartitioned: () => false,
    push: () => undefined,
  });
  const form = new TreeForm(new HotNodes(digestOf, new MemoryNodes()), state);
  const { checkpointPeriod } = parameters;
  const slots = PERIODS * checkpointPeriod;
  let micros = 0;
  for (let seq = 1; seq <= 2 * slots; seq += 1) {
    const value = encodeBatch(requestsIn(requests, seq), digestOf);
    const begun = process.cpuUsage();
    state.executor.execute({ seq, entry: 0, coordinator: 0, value });
    if (seq % checkpointPeriod === 0) form.take(new Uint8Array(0)).advance(Number.POSITIVE_INFINITY);
    const { user, system } = process.cpuUsage(begun);
    if (seq > slots) micros += user + system;
  }
  invariant(state.executor.commands === 2 * slots * COMMANDS, "every measured command executes");
  return micros / slots;
}
