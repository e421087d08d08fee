import { pieceOffset } from "@destiny/client/attachments/object";
import type { Exchange, TransferRequest } from "@destiny/client/attachments/transfer-messages";
import type { Digest } from "@destiny/core/kernel/ids";
import {
  attachmentsOf,
  type ReplicaAttachments,
} from "@destiny/core/replica/attachments/replica-attachments";
import { ServedState } from "@destiny/core/replica/reads/served/served-state";
import { OnwardChain } from "@destiny/node/host/attachments/onward-chain";
import { TransferAnswers } from "@destiny/node/host/attachments/transfer-answers";
import { Uploads } from "@destiny/node/host/attachments/uploads";
import type { Stage } from "../time/stage.ts";
import type { KeepingMachine } from "./keeping-machine.ts";

/** The identity under which tickets are signed. */
export const CLUSTER: Digest = "c".repeat(32);

interface Surroundings {
  /** Reaches the members of the machine's epoch. */
  readonly exchange: Exchange;
  /** The whole object with this id. */
  objectOf(id: Digest): Uint8Array;
  onFailure(error: unknown): void;
}

/** The node's code that answers transfers, on one run of a {@link KeepingMachine}. */
export class TransferService {
  readonly uploads: Uploads;
  readonly #answers: TransferAnswers;

  constructor(machine: KeepingMachine, { exchange, objectOf, onFailure }: Surroundings) {
    const files = {
      has: (id: Digest) => machine.files.has(id),
      // `Uploads` verifies each piece, so a complete draft is the object.
      draft: () => ({ write: async () => undefined, discard: async () => undefined }),
      async read(id: Digest, first: number, count: number) {
        const { size = 0 } = machine.replay.stage.state.attachments?.get(id) ?? {};
        const object = machine.files.get(id);
        if (object === undefined) throw Object.assign(new Error("no such file"), { code: "ENOENT" });
        return object.slice(pieceOffset(size, first), pieceOffset(size, first + count));
      },
    } as never;
    const store = async (id: Digest): Promise<boolean> => {
      machine.upload(id, objectOf(id));
      return true;
    };
    this.uploads = new Uploads({ files, store, onFailure, hasRoomFor: () => true });
    this.#answers = new TransferAnswers({
      cluster: CLUSTER,
      files,
      onFailure,
      uploads: this.uploads,
      chain: new OnwardChain(exchange),
      epoch: () => epochOf(machine) as never,
      onDamaged: () => undefined,
    });
  }

  answer(request: TransferRequest): Promise<Uint8Array> {
    return this.#answers.answer(request, () => undefined);
  }
}

/** Stands in for `ServedEpoch`, and never waits. */
function epochOf({ name, replay }: KeepingMachine): object {
  const attachments = attachmentsAt(replay.stage);
  return {
    table: attachments.table,
    peers: replay.epoch.members.flatMap((member, replica) => (member === name ? [] : [replica])),
    readsAll: () => false,
    ask: (event: (given: ReplicaAttachments) => unknown) => event(attachments),
    recordOf: (id: Digest) => attachments.table.get(id),
    until: async () => undefined,
  };
}

function attachmentsAt({ options, state, seq }: Stage): ReplicaAttachments {
  const progress = { orderer: { executed: seq }, checkpointer: { transfer: null } };
  const served = new ServedState(options as never, state, progress as never);
  return attachmentsOf(state, served, undefined as never) as ReplicaAttachments;
}
