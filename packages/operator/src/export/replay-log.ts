import type { Effect, SavedCheckpoint } from "@destiny/core/effects/effects";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { ROOT } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { OrdererSuperior, OrderingProtocol } from "@destiny/core/ordering/orderer";
import { TAKING_TIMER } from "@destiny/core/replica/base/root-timers";
import type { RestoredCheckpoint } from "@destiny/core/replica/checkpoints/checkpointer";
import { rootIn } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { holdsState } from "@destiny/core/replica/machine/learner";
import { Replica, type ReplicaOptions } from "@destiny/core/replica/replica";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { openBls } from "@destiny/crypto/bls/open";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import type { ReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { loadedProtocolOf } from "@destiny/node/genesis/check-genesis";
import { epochOf, firstStateOf } from "@destiny/node/genesis/epoch";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { FrameCache } from "@destiny/node/host/driver/frames";
import { MessageLog } from "@destiny/node/host/driver/message-log";
import type { StoredTree } from "@destiny/node/host/export/tree-frames";
import { ReplayCheck } from "@destiny/node/host/replay/replay-check";
import { StateChecksums } from "@destiny/node/host/replay/state-checksums";
import { executionOptionsOf, openVerifier, valueHash } from "@destiny/node/host/setup/from-genesis";
import { identitiesWithoutSigner } from "@destiny/node/host/setup/subsystems";
import { ResultLog } from "@destiny/node/store/log/result-log";
import type { Store } from "@destiny/node/store/store";
import { refuseAfterOverflow } from "@destiny/runtime/execution/stack-check";
import type { StoreCopy } from "./store-copy.ts";

/** The service of a replica's epoch, as the replica runs it. */
export type Execution = Pick<ReplicaOptions, "service" | "convert">;

/** The state after all slots that a log has decided. */
export interface ReplayedState {
  /** The last slot that the state includes, counted from the genesis. */
  readonly slot: number;
  readonly tree: StoredTree;
}

/**
 * Executes the decided slots after a store's newest checkpoint, as a start of the replica does, and saves the
 * state as a tree. The replica has no peers, no signer and no clock. Throws `ConfigurationError` if the
 * results are not those that the replica has recorded.
 */
export async function replayLog(
  configuration: ReplicaConfiguration,
  { store, dir }: StoreCopy,
  { service, convert }: Execution,
): Promise<ReplayedState> {
  const { genesis, id } = configuration;
  const { slotsBefore } = epochOf(genesis);
  const saved = loadSavedCheckpoint(store, configuration);
  const results = new ResultLog(dir, () => slotsBefore + (saved?.seq ?? 0));
  const checksums = new StateChecksums(service);
  const check = new ReplayCheck({ log: results, checksums, accept: refuseDifference });
  let slot = 0;
  const lone = new LoneReplica(genesis, store, {
    self: id,
    service: checksums.service,
    convert,
    onResults: (delivery, executed) => {
      refuseAfterOverflow();
      check.onResults(delivery, executed);
      slot = delivery.seq;
    },
  });
  try {
    if (saved !== null) lone.replica.restore(saved);
    await recover(lone.replica, genesis, store);
    lone.replica.start();
    slot = Math.max(slot, slotsBefore + lone.replica.status().executed);
    const root = lone.hashTree();
    refuseAfterOverflow();
    return { slot, tree: { nodes: store.nodes, root } };
  } finally {
    results.close();
  }
}

/**
 * A replica that only replays its log. Its effects are dropped, except that the last checkpoint to be saved
 * is remembered.
 */
class LoneReplica {
  readonly replica: Replica;
  #superior: OrdererSuperior | undefined;
  #savedCheckpoint: SavedCheckpoint | undefined;

  constructor(
    genesis: Genesis,
    { nodes }: Store,
    options: Pick<ReplicaOptions, "self" | "service" | "convert" | "onResults">,
  ) {
    const { ordering, replies } = loadedProtocolOf(genesis);
    const create: OrderingProtocol["create"] = (context) => {
      this.#superior = context.superior;
      return ordering.create(context);
    };
    const push = (effect: Effect): void => {
      if (effect.type === "save-checkpoint") this.#savedCheckpoint = effect.checkpoint;
    };
    this.replica = new Replica({
      ...executionOptionsOf(genesis),
      ...options,
      replies,
      ordering: { ...ordering, create },
      outbox: { push, nodes },
      identities: identitiesWithoutSigner(genesis),
    });
  }

  /**
   * Forces a checkpoint of the present state, which the orderer normally asks for, under a slot number that
   * no real checkpoint has. Returns the node number of the tree's root.
   */
  hashTree(): number {
    const seq = this.replica.status().executed + UNREACHED_SLOTS;
    present(this.#superior, "an ordering").checkpoint(seq, new Uint8Array(0));
    while (this.#savedCheckpoint?.seq !== seq) this.replica.expire(ROOT, TAKING_TIMER);
    const [, record] = this.#savedCheckpoint.pages;
    return rootIn(present(record, "the page that names the root").bytes);
  }
}

/**
 * Added to the slot number of the forced checkpoint. The replica compares a checkpoint with a stable
 * checkpoint of the same slot in its log, so the number must be beyond all of those.
 */
const UNREACHED_SLOTS = 2 ** 40;

function loadSavedCheckpoint(
  store: Store,
  { genesis, directory }: ReplicaConfiguration,
): RestoredCheckpoint | null {
  const checkpoint = store.loadCheckpoint();
  const pageAt = (_: unknown, index: number): Uint8Array => checkpoint?.page(index) ?? new Uint8Array(0);
  const pages = Array.from({ length: checkpoint?.pageCount ?? 0 }, pageAt);
  const saved = checkpoint === undefined ? null : { seq: checkpoint.seq, pages };
  if (holdsState(saved, { firstState: firstStateOf(genesis), hash: digestOf }, store.nodes)) return saved;
  throw new ConfigurationError(
    `${directory} has not finished fetching the state of its epoch: export the folder of another replica`,
  );
}

/** Hands the log to the replica, with the verdicts on clients' signatures that execution needs. */
async function recover(replica: Replica, genesis: Genesis, store: Store): Promise<void> {
  const backend = openBls(() => undefined);
  const signatures = new SignatureVerifier(openEd25519());
  try {
    const { verifier } = await openVerifier(genesis, backend, signatures);
    for (const record of new MessageLog(store, new FrameCache(), valueHash()).records()) {
      const checks = replica.checks(record.instance, record.message) ?? [];
      applyVerdicts(checks, await verifier.verifyClients(checks));
      replica.recover(record);
    }
  } finally {
    await backend.close();
  }
}

function refuseDifference(difference: string): never {
  throw new ConfigurationError(
    `${difference} Name the program that the replica ran with --program FILE, or export the last stable checkpoint with --certified.`,
  );
}
