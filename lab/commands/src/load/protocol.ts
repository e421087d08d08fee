/** The instructions for one load generator, which are the first message to its process. */
export interface GeneratorPlan {
  /** The description of the cluster, as JSON. */
  readonly cluster: Record<string, unknown>;
  /** The seed of each client's key, in hexadecimal. */
  readonly seeds: readonly string[];
  /** Whether all clients have one key, which then cannot spread them over the coordinators. */
  readonly sharesKey?: boolean;
  /** The number of commands that one signature covers. */
  readonly bundle: number;
  /** Bytes of each value that is written. */
  readonly payloadBytes: number;
  /** The number of different keys that all clients together write. */
  readonly keys: number;
  readonly deadlineMillis: number;
  /**
   * Under `--wan`: the relay's port, whether links have a rate, and the region of each client in the order of
   * `seeds`.
   */
  readonly wan?:
    | { readonly relayPort: number; readonly isLimited: boolean; readonly regions: readonly number[] }
    | undefined;
}

/** A message from the parent process to a generator. */
export type ToGenerator =
  | { readonly type: "plan"; readonly plan: GeneratorPlan }
  /** Starts the load: every client submits one request after the other. */
  | { readonly type: "go" }
  /** Stops the load. The generator sends a last sample once the requests in flight are answered. */
  | { readonly type: "stop" };

/** One generator's measurements since its last sample. */
export interface LoadSample {
  /** The number of commands whose results were proven, or confirmed by enough replicas. */
  readonly commands: number;
  /** The microseconds from submission to the verified reply, for each request. */
  readonly latenciesMicros: Uint32Array;
  /** Under `--wan`, the region of the client for each latency; else empty. */
  readonly regions?: readonly number[];
  /** The number of failed commands, by the error's name. */
  readonly errors: ReadonlyMap<string, number>;
  /** Processor time of the generator. */
  readonly cpuMicros: number;
}

/** A message from a generator to its parent process. */
export type FromGenerator =
  /** All clients are connected. */
  | { readonly type: "connected" }
  | { readonly type: "sample"; readonly sample: LoadSample }
  | {
      readonly type: "done";
      /** The number of messages received that no correct replica would send. */
      readonly misbehaviour: number;
    }
  | { readonly type: "failed"; readonly message: string };
