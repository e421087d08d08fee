// The executor, the realm, the collections, the tree and the checkpoints of one replica of four, wired as a replica
// wires them. There is no agreement, no log and no signature.

import { findProtocol } from "@destiny/core/catalogue";
import type { Digest } from "@destiny/core/kernel/ids";
import { invariant } from "@destiny/core/kernel/invariant";
import { rulesOf } from "@destiny/core/kernel/rules";
import { newClusterParameters } from "@destiny/core/parameters";
import { CheckpointWork } from "@destiny/core/replica/checkpoints/checkpoint-work";
import { TreeForm } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { createExecutionState, type ExecutionState } from "@destiny/core/replica/execution/execution-state";
import type { ExecutedRequest } from "@destiny/core/replica/execution/request-runner";
import type { Service } from "@destiny/core/service/interface/service";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import type { NodeStore } from "@destiny/core/state-tree/node-store";
import { hashingRequestsOnce, requestsOf } from "@destiny/core/wire/peers/batch";
import type { Hash } from "@destiny/core/wire/value";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { StateChecksums } from "@destiny/node/host/replay/state-checksums";
import { ServiceVersions } from "@destiny/node/versions/service-versions";
import { prepareForProgram } from "@destiny/runtime/execution/guard-process";
import { modulesOf } from "@destiny/runtime/upgrades/approval/program-files";
import { noteModules, noteWork } from "./either-build.ts";

export const hash: Hash = hashingRequestsOnce(digestOf);
export const HOST_KEYS: readonly Digest[] = [0, 1, 2, 3].map((id) => digestOf(Uint8Array.of(255, id)));

const parameters = newClusterParameters(HOST_KEYS.length);

export async function openService(program: string | undefined): Promise<Service> {
  const genesis = { parameters } as Genesis;
  if (program === undefined) return new ServiceVersions(undefined, { log() {} }).open(genesis);
  const modules = modulesOf(program);
  // Release 0.9.0 has asynchronous functions here.
  const version = await prepareForProgram(modules, genesis);
  invariant(version !== undefined, "the service must run in a realm");
  await noteModules(version, modules);
  return new StateChecksums(new ServiceVersions(version, { log() {} }).open(genesis)).service;
}

export class StateMachine {
  checkpoints = 0;
  readonly #state: ExecutionState;
  readonly #nodes: HotNodes;
  readonly #form: TreeForm;
  readonly #work: CheckpointWork;
  #executed: readonly ExecutedRequest[] = [];
  #slot = 0;
  #slotOfCheckpoint = 0;

  constructor(service: Service, store: NodeStore) {
    const faults = findProtocol("dqpbft")?.faults(HOST_KEYS.length);
    invariant(faults !== undefined, "the protocol must exist");
    this.#state = createExecutionState({
      self: 0,
      parameters,
      hash,
      faults,
      service,
      hostKeys: HOST_KEYS,
      replies: "proven",
      explainsFailures: true,
      clientPolicy: { type: "anyone", clientsMax: parameters.clientsMax },
      isPartitioned: () => false,
      push() {},
      onCall() {},
      onResults: (_delivery, executed) => {
        this.#executed = executed;
      },
    });
    // Only rounds of clock readings repay work, and there are none here.
    this.#state.workLimiter.allowanceOf = () => Number.POSITIVE_INFINITY;
    this.#nodes = new HotNodes(hash, store);
    this.#form = new TreeForm(this.#nodes, this.#state);
    this.#work = new CheckpointWork(parameters.checkpointBytes, this.#state.quota, rulesOf(parameters));
  }

  /** Executes the batch in the next slot, and takes a checkpoint if one is due. */
  execute(batch: Uint8Array): readonly ExecutedRequest[] {
    const { executor, quota } = this.#state;
    const { commands, steps, chargedWork } = executor;
    const value = hash.toValue?.(batch);
    invariant(value !== undefined, "the hash must read batches");
    for (const request of requestsOf(value, hash)) request.valid = true;
    this.#slot += 1;
    executor.execute({ seq: this.#slot, entry: 0, coordinator: 1, value });
    quota.trim();
    this.#nodes.reuseEvicted();
    this.#work.add(batch.length, executor.commands - commands, executor.steps - steps, this.#slot);
    noteWork(this.#work, executor.chargedWork - chargedWork, quota);
    const hasPeriodEnded = this.#slot - this.#slotOfCheckpoint >= parameters.checkpointPeriod;
    if (hasPeriodEnded || this.#work.isCheckpointDue) this.checkpoint();
    return this.#executed;
  }

  checkpoint(): void {
    if (this.#slot === this.#slotOfCheckpoint) return;
    this.#slotOfCheckpoint = this.#slot;
    this.checkpoints += 1;
    this.#work.reset();
    this.#form.take(new Uint8Array(0)).advance(Number.POSITIVE_INFINITY);
  }
}
