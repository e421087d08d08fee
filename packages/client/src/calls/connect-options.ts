import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { AdviceWords } from "../admission-advice.ts";
import type { ClusterDescription } from "../cluster-description.ts";
import type { OnEpoch } from "../epochs/on-epoch.ts";
import type { SigningKey } from "../keys/signing-key.ts";
import type { LinkPoolOptions, LinkSource } from "../links/link-pool.ts";
import type { ProofVerifier } from "../proof-verifier.ts";
import { MILLIS, RETRY_MILLIS } from "../ranking/durations.ts";
import type { CertificateSource } from "../users/fetch-registration.ts";

/** Options of `openClient`. Times are in milliseconds. */
export interface ConnectOptions {
  readonly cluster: ClusterDescription;
  /**
   * Seed of the client's Ed25519 key, 32 bytes; without one, a new key is made, for clusters that admit
   * anyone. Any number of clients may share a key.
   */
  readonly seed?: Uint8Array;
  /** In place of `seed`: a key that signs by a function. */
  readonly signer?: SigningKey | undefined;
  /** Lets the key act for a user. A function is called again for each renewal. */
  readonly certificate?: CertificateSource | undefined;
  /**
   * The replica that proposes this client's commands: `"nearest"` by round-trip time, a replica id, or
   * `"assigned"`, the replica that the cluster derives from this key. The default is `"nearest"`, or
   * `"assigned"` if `links` is given. A client always leaves a coordinator that fails. Unless this option is
   * set to `"assigned"`, the client also leaves a slow coordinator for a faster one. Without the option, or
   * with `"nearest"`, it follows the advice of a coordinator whose links are saturated. The option has no
   * effect in protocols in which one replica proposes all commands.
   */
  readonly coordinator?: ReplicaId | "nearest" | "assigned";
  /** The default of {@link SubmitOptions.deadlineMillis} for this client; 30,000 if absent. */
  readonly deadlineMillis?: number;
  /** How long to try to reach the cluster before `openClient` rejects; 10,000 by default. */
  readonly connectMillis?: number;
  /**
   * Whether `openClient` waits until enough replicas are connected to get a reply; true by default. If false,
   * `openClient` does not wait, and submissions wait for the replicas until their deadline.
   */
  readonly awaitReplicas?: boolean;
  /**
   * Maximum number of requests in flight, and never more than the cluster allows. The default is 8, or 16 while
   * a distant cluster has spare time.
   */
  readonly pipeline?: number;
  /** Maximum number of submissions that wait for room in the pipeline; 1024 by default. */
  readonly queueMax?: number;
  /**
   * Time to wait for a reply before the first retry; 1000 by default. A longer time also makes the client
   * more patient with a slow coordinator, in proportion.
   */
  readonly retryMillis?: number;
  /** Longest time between two attempts; 8000 by default. */
  readonly retryMaxMillis?: number;
  /**
   * A proof verifier that several clients share, and that the caller closes. If absent, the client opens its
   * own verifier.
   */
  readonly proofs?: ProofVerifier;
  /**
   * Connections that several clients of this process share. If absent, the client opens its own connections.
   */
  readonly links?: LinkSource;
  /** Options of the connections that the client opens itself. Ignored if `links` is given. */
  readonly pool?: LinkPoolOptions;
  /**
   * Called with the content of a new `client.json` when the client has followed the cluster to a later epoch.
   */
  readonly onEpoch?: OnEpoch | undefined;
  /** Called with a warning: proof verification will be slow, or a function in these options has begun to fail. */
  readonly log?: (line: string) => void;
  /** The words of the advice that a refused key gets; those for a program by default. */
  readonly words?: AdviceWords | undefined;
}

/** Options of one submission. */
export interface SubmitOptions {
  /** Time in milliseconds from now by which the promise resolves or rejects. */
  readonly deadlineMillis?: number;
  /** Cancels the submission: the promise rejects with the signal's reason. */
  readonly signal?: AbortSignal;
}

/** The options of {@link ConnectOptions} that have defaults, with the defaults filled in. */
export interface FullOptions
  extends Required<Pick<ConnectOptions, keyof typeof CONNECT_DEFAULTS | "coordinator">> {
  /** Whether the client leaves a working coordinator if another one is faster. */
  readonly leavesSlow: boolean;
  /** Whether the client moves where its coordinator advises. */
  readonly followsAdvice: boolean;
  /** Whether the program has chosen `pipeline`. */
  readonly hasFixedPipeline?: boolean;
  /** The end of each error that says that the cluster does not admit the key. */
  readonly admissionAdvice?: string;
}

/** The defaults of the numeric options. */
export const CONNECT_DEFAULTS = {
  deadlineMillis: 30_000,
  connectMillis: 10_000,
  pipeline: 8,
  queueMax: 1024,
  retryMillis: RETRY_MILLIS as number,
  retryMaxMillis: MILLIS.recovery as number,
} as const;

/** Maximum delay that `setTimeout` supports. */
const TIMEOUT_MILLIS_MAX = 2 ** 31 - 1;

/** Fills in the defaults. Throws `RangeError` for an option that is out of range. */
export function withDefaults(options: ConnectOptions): FullOptions {
  if (options.onEpoch !== undefined && typeof options.onEpoch !== "function")
    throw new RangeError("onEpoch must be a function, which is given the content of the new client.json");
  const pipeline = Math.min(wholeNumberOption(options, "pipeline"), options.cluster.pipeline);
  const { coordinator = options.links === undefined ? "nearest" : "assigned" } = options;
  return {
    leavesSlow: options.coordinator !== "assigned",
    followsAdvice: (options.coordinator ?? "nearest") === "nearest",
    coordinator: checkCoordinator(coordinator, options.cluster.replicas.length),
    deadlineMillis: wholeNumberOption(options, "deadlineMillis"),
    connectMillis: wholeNumberOption(options, "connectMillis"),
    pipeline,
    hasFixedPipeline: options.pipeline !== undefined,
    queueMax: wholeNumberOption(options, "queueMax"),
    retryMillis: wholeNumberOption(options, "retryMillis"),
    retryMaxMillis: wholeNumberOption(options, "retryMaxMillis"),
  };
}

/** Returns `millis`. Throws `RangeError` unless the value is positive and within the range of a timer. */
export function checkMillis(name: string, millis: number): number {
  if (!(millis > 0 && millis <= TIMEOUT_MILLIS_MAX)) {
    throw new RangeError(`${name} must be above 0 and at most ${TIMEOUT_MILLIS_MAX}, not ${millis}`);
  }
  return millis;
}

function checkCoordinator(
  coordinator: FullOptions["coordinator"],
  replicas: number,
): FullOptions["coordinator"] {
  if (coordinator === "nearest" || coordinator === "assigned") return coordinator;
  if (Number.isInteger(coordinator) && coordinator >= 0 && coordinator < replicas) return coordinator;
  const choice = `"nearest", "assigned", or the number of a replica, 0 to ${replicas - 1}`;
  throw new RangeError(`coordinator must be ${choice}, not ${coordinator}`);
}

function wholeNumberOption(options: ConnectOptions, name: keyof typeof CONNECT_DEFAULTS): number {
  const value = checkMillis(name, options[name] ?? CONNECT_DEFAULTS[name]);
  if (!Number.isInteger(value)) throw new RangeError(`${name} must be a whole number, not ${value}`);
  return value;
}
