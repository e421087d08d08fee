import type { ProvenEntry } from "@destiny/core/replica/proven-entry";
import type { NodeStatus } from "../observability/node-status.ts";

/** The logger of a running replica. */
export type HostLog = (
  level: "debug" | "info" | "warn" | "error",
  event: string,
  fields: Readonly<Record<string, string | number | boolean>>,
) => void;

/** A running replica. */
export interface RunningReplica {
  status(): NodeStatus;
  /** The ports that the replica listens on, including any that the operating system chose. */
  readonly ports: { readonly mesh: number; readonly client: number };
  /**
   * Proves the service's value under a key at the newest stable checkpoint; null if no proof is available.
   */
  prove(key: Uint8Array): ProvenEntry | null;
  /**
   * Leaves the protocol, flushes the store and ends the trusted signer. Repeated calls have no further
   * effect.
   */
  stop(): Promise<void>;
  /** Resolves if the replica had to stop by itself: a failed disk or signer, or a broken invariant. */
  readonly failed: Promise<Error>;
}
