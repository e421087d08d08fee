import type { AgreementProtocol } from "../agreement/agreement.ts";
import type { FaultModel } from "../kernel/fault-model.ts";
import type { OrderingProtocol } from "../ordering/orderer.ts";
import type { ReplyStyle } from "../replica/execution/executor.ts";

/**
 * The numbers that a user's messages may have, both ends included. No built-in message will ever have one of
 * them.
 */
export const OWN_MESSAGE_KINDS = { first: 192, last: 255 } as const;

/**
 * The ways in which an agreement protocol can run: with one primary, or as the instances of DQBFT or of RCC.
 */
export const COMPOSITIONS = ["single", "dqbft", "rcc"] as const;
export type Composition = (typeof COMPOSITIONS)[number];

/** The fields that every definition of a user's protocol has, whether of an agreement or of an ordering. */
interface Common {
  /** Up to 32 small letters, digits and hyphens. Reports, figures and the genesis show this name. */
  readonly name: string;
  readonly summary?: string;
  /**
   * `byzantine` (n > 3f, the default), `hybrid` (n > 2f, with trusted counters), or the model for n replicas.
   */
  readonly faults?: FaultModel["kind"] | ((n: number, slow?: number) => FaultModel);
  /** How clients are answered in the simulator and the checker; `plain` if absent. */
  readonly replies?: ReplyStyle;
  /**
   * Whether the protocol has a fast path, whose certificates (`fast` claims) need the shares of all but
   * `slow` replicas.
   */
  readonly fastPath?: true;
  /**
   * Whether the simulator charges a MAC for signed messages too, as it does for PBFT. Unsigned messages
   * always pay for one.
   */
  readonly macs?: true;
}

/** Agreement on one log, which runs in any of the {@link COMPOSITIONS}. */
export interface AgreementDefinition extends Common {
  readonly agreement: Omit<AgreementProtocol, "name">;
  readonly ordering?: undefined;
}

/** A whole protocol: a composition of the user's choice, or an orderer of the user's own. */
export interface OrderingDefinition extends Common {
  readonly ordering: Omit<OrderingProtocol, "name">;
  readonly agreement?: undefined;
}

/** The definition that a user's file exports for the option `--protocol`. */
export type ProtocolDefinition = AgreementDefinition | OrderingDefinition;

/** The file from which a protocol was loaded. */
export interface ProtocolSource {
  /** The absolute path of the file. */
  readonly file: string;
  /** The composition in which the file's agreement protocol runs; absent if the file defines an ordering. */
  readonly compose?: Composition | undefined;
  /** SHA-256, in hexadecimal, over the file and the files that it imports by relative paths. */
  readonly digest: string;
}
