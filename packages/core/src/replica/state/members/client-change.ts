import type { Digest } from "../../../kernel/ids.ts";

/** What a change takes from a client: its admission, or a right to write keys of the store. */
export type ClientLoss = "admission" | "writes";

/**
 * What a change of epoch does to the clients and the access rules (docs/design.md#client-policy). The core
 * cannot read a description, so the driver derives these facts. They affect results, and must follow from the
 * two epochs' descriptions alone.
 */
export interface ClientChange {
  /** The epoch ends when this many of the required members are ready, or all of them. */
  readonly readyNeeded: number;
  /**
   * The host keys of the members with external signers. The change must not bring back a signer that such a
   * member has replaced.
   */
  readonly externalSigners: readonly Digest[];
  lossOf(client: Digest): ClientLoss | null;
}
