import type { Parameters } from "@destiny/core/parameters";
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { Json } from "@destiny/core/service/values/canonical-json";

/** Where an epoch begins. */
export interface EpochStart {
  /** The number of earlier slots. */
  readonly slot: number;
  /** The digest of the state's tree after these slots, in hex. */
  readonly state: string;
  /** The identity of the cluster whose export this cluster was made from, in hex. */
  readonly exportedFrom?: string | undefined;
  /**
   * The time of that restore in milliseconds since 1970, from which the cluster takes its first revision and
   * ids.
   */
  readonly restoredAt?: number | undefined;
}

/** The part of a genesis, or of a later epoch's description, that says which program runs and under which rules. */
export interface EpochTerms {
  readonly format: number;
  /** The number of the epoch, if this is the description of a later one. */
  readonly epoch?: number | undefined;
  /**
   * The state with which the epoch begins, from a handover or from an export. Absent if the cluster begins
   * empty.
   */
  readonly start?: EpochStart | undefined;
  readonly parameters: Parameters;
  /**
   * The replicated service. A replica with another service refuses to start. Absent if no service was named
   * when the cluster was created.
   */
  readonly service?: ServiceId | undefined;
  /** The digest of the program that the administrators approved with this version of the service, in hex. */
  readonly programDigest?: string | undefined;
  /**
   * The value that the service's function `initial` gets. Absent if none was given. With {@link foundingDigest},
   * only the founders' copies of the genesis have the value.
   */
  readonly founding?: Json | undefined;
  /** The SHA-256 of that value's canonical JSON, in hex, which stands for the value in all that is public. */
  readonly foundingDigest?: string | undefined;
}

/** Whether the cluster has founding data that these terms only name. */
export function lacksFounding({ founding, foundingDigest }: EpochTerms): boolean {
  return foundingDigest !== undefined && founding === undefined;
}

/**
 * The parameters that the replicas run with. If the genesis names no feature level, the level equals the
 * number of the genesis's format.
 */
export function parametersOf({
  parameters,
  format,
}: EpochTerms): Parameters & { readonly featureLevel: number } {
  return { ...parameters, featureLevel: parameters.featureLevel ?? format };
}
