import type { ReplicaAddress } from "@destiny/client/cluster-description";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import type { ReplicaAttachments } from "@destiny/core/replica/attachments/replica-attachments";
import type { AttachmentRecord } from "@destiny/core/replica/state/attachments/attachment-records";
import type { AttachmentTable } from "@destiny/core/replica/state/attachments/attachment-table";
import { toHex } from "@destiny/core/wire/hex";
import { describeCluster } from "../../genesis/describe-cluster.ts";
import type { Genesis } from "../../genesis/genesis.ts";
import { trustedReadersOf } from "../../genesis/history-readers.ts";

/** What a run of one epoch gives to the machine's attachments. */
export interface EpochParts {
  readonly epoch: Genesis;
  readonly self: ReplicaId;
  readonly hostSeed: string;
  /** Undefined unless the machine runs a replica. */
  readonly attachments: ReplicaAttachments | undefined;
  readonly driver: { readonly isStopped: boolean; run(event: () => void): void };
  /** What the disk may still take, if that is known. */
  readonly roomBytes: () => number | undefined;
}

/** Reaches one epoch's replica from outside its steps. Nothing reaches it after its driver has stopped. */
export class ServedEpoch {
  readonly peers: readonly ReplicaId[];
  readonly addresses: readonly ReplicaAddress[];
  readonly #parts: EpochParts;
  readonly #readers: ReadonlySet<string>;
  readonly #settling = new Set<(isDurable: boolean) => void>();

  constructor(parts: EpochParts) {
    const { epoch, self } = parts;
    this.peers = epoch.replicas.map(({ id }) => id).filter((id) => id !== self);
    this.addresses = describeCluster(epoch).replicas;
    this.#parts = parts;
    this.#readers = new Set([...trustedReadersOf(epoch), ...epoch.replicas.map(({ hostKey }) => hostKey)]);
  }

  get table(): AttachmentTable | undefined {
    return this.#parts.driver.isStopped ? undefined : this.#parts.attachments?.table;
  }

  /** Whether the key is a member's, an administrator's or an auditor's, for which the service is not asked. */
  readsAll(key: Digest): boolean {
    return this.#readers.has(toHex(key));
  }

  hasRoomFor(bytes: number): boolean {
    return bytes <= (this.#parts.roomBytes() ?? bytes);
  }

  /** Runs an event of the replica. Undefined if none runs. */
  ask<T>(event: (attachments: ReplicaAttachments) => T): T | undefined {
    const { attachments, driver } = this.#parts;
    let result: T | undefined;
    driver.run(() => {
      result = attachments && event(attachments);
    });
    return result;
  }

  recordOf(id: Digest): AttachmentRecord | undefined {
    return this.ask(({ table }) => table.get(id));
  }

  /** Waits until an attachment's record passes the test, or the time is over. */
  async until(id: Digest, test: (record?: AttachmentRecord) => boolean, millis: number): Promise<void> {
    const { table } = this;
    if (table === undefined || test(this.recordOf(id))) return;
    await new Promise<void>((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        table.listeners.delete(listener);
        resolve();
      };
      const listener = (changed: Digest): void => {
        if (changed === id) queueMicrotask(() => test(this.recordOf(id)) && end());
      };
      const timer = setTimeout(end, millis);
      table.listeners.add(listener);
    });
  }

  /** As `KeeperDevices.settle`. */
  async settle(): Promise<boolean> {
    if (this.table === undefined) return false;
    return await new Promise((resolve) => {
      this.#settling.add(resolve);
      this.ask((attachments) => attachments.whenDurable(() => resolve(this.#settling.delete(resolve))));
    });
  }

  close(): void {
    for (const resolve of this.#settling) resolve(false);
  }
}
