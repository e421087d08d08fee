import type { Orderer } from "../../ordering/orderer.ts";
import type { RollbackDetection } from "../base/rollback-detection.ts";
import type { CheckpointWork } from "../checkpoints/checkpoint-work.ts";
import type { Checkpointer } from "../checkpoints/checkpointer.ts";
import type { ClockReader } from "../clock/clock-reader.ts";
import type { Epochs } from "../epochs/epochs.ts";
import type { ReadmissionRequester } from "../epochs/readmission.ts";
import type { EntryStep } from "../execution/entry-step.ts";
import type { ExecutionState } from "../execution/execution-state.ts";
import type { BatchSource } from "../intake/batch-source.ts";
import type { ClientNotices } from "../intake/client-notices.ts";
import type { RequestHandler } from "../intake/request-handler.ts";
import type { ClientBalancer } from "../peers/client-balancer.ts";
import type { StatusExchange } from "../peers/status-exchange.ts";
import type { ReadRouter } from "../reads/read-router.ts";
import type { ExecutionProofs } from "../replies/execution-proofs.ts";
import type { Pump } from "./pump.ts";
import type { ReplicaContext } from "./replica-context.ts";

/** The parts of a replica, in the order in which its constructor builds them. */
export interface ReplicaParts {
  readonly context: ReplicaContext;
  readonly state: ExecutionState;
  /** Null if the driver cannot start from an old copy of its data. */
  readonly rollbackDetection: RollbackDetection | null;
  readonly orderer: Orderer;
  readonly proofs: ExecutionProofs;
  readonly checkpointer: Checkpointer;
  readonly work: CheckpointWork;
  readonly handler: RequestHandler;
  readonly clock: ClockReader;
  readonly batches: BatchSource;
  readonly notices: ClientNotices;
  readonly status: StatusExchange;
  readonly reads: ReadRouter;
  readonly epochs: Epochs;
  readonly readmission: ReadmissionRequester;
  /** Undefined if the driver does not measure its links, or if one replica proposes all commands. */
  readonly balancer: ClientBalancer | undefined;
  readonly pump: Pump;
  readonly step: EntryStep;
}
