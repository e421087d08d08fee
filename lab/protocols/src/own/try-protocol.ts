import { GENESIS_MEMBERS } from "@destiny/core/agreement/agreement";
import type { Protocol } from "@destiny/core/catalogue";
import { DIGEST_BYTES } from "@destiny/core/kernel/ids";
import { defaultParameters } from "@destiny/core/parameters";
import { SAMPLE_REPLICAS } from "./check-definition.ts";

/**
 * Creates one orderer and discards it, so that a missing method or a throwing constructor is found before a
 * cluster starts.
 */
export function tryProtocol({ ordering, faults }: Protocol): void {
  const ignore = (): void => undefined;
  ordering.create({
    self: 0,
    faults: faults(SAMPLE_REPLICAS, 0),
    outbox: { push: ignore },
    hash: () => "\0".repeat(DIGEST_BYTES),
    parameters: defaultParameters(SAMPLE_REPLICAS),
    members: GENESIS_MEMBERS,
    superior: {
      execute: ignore,
      assign: ignore,
      checkpoint: ignore,
      outrun: ignore,
      dropped: ignore,
      moved: ignore,
      wants: () => false,
      isCheckpointDue: () => false,
      forward: () => false,
      behind: false,
    },
    silent: new Set(),
    unheard: new Set(),
  });
}
