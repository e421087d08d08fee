import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@destiny/client/calls/client";
import { NotAdmittedError, RefusedError } from "@destiny/client/client-errors";
import { OperationKind } from "@destiny/core/service/interface/operation";
import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import { HttpError } from "@destiny/gateway/http/http-error";
import type { Logger } from "pino";
import { askFacts, type KnownService } from "./ask-facts.ts";

const BARRIER = Uint8Array.of(OperationKind.Barrier);
/** The deadline of a probe, and the longest time for which requests wait for the facts of a new epoch. */
const PROBE_MILLIS = 2_000;
/**
 * The result of a probe is reused for this long, so callers of `/readyz` cost the cluster a slot a second at
 * most.
 */
const REUSE_MILLIS = 1_000;
const FACTS_MILLIS = 10_000;

/**
 * What `destiny gateway` knows of its cluster: the service of the present epoch, and whether the cluster
 * answers.
 */
export class ClusterWatch {
  /** Defined for the first moments of an epoch, until its facts are known. Requests wait for this promise. */
  learning: Promise<void> | undefined;
  /** Gets the facts of each epoch. */
  onFacts: ((facts: ServiceFacts) => void) | undefined;
  readonly #client: Client;
  readonly #program: KnownService | undefined;
  readonly #logger: Logger;
  #facts: ServiceFacts | undefined;
  #epoch = new AbortController();
  #probe: Promise<Error | undefined> | undefined;
  #refresh: Promise<boolean> | undefined;
  /** The last error of a probe, or of a question for the facts. */
  #trouble: Error | undefined;

  constructor(client: Client, program: KnownService | undefined, logger: Logger) {
    this.#client = client;
    this.#program = program;
    this.#logger = logger;
  }

  /** The newest facts; undefined until the cluster has answered for the first time. */
  get facts(): ServiceFacts | undefined {
    return this.#facts;
  }

  /** As {@link facts}, and throws an {@link HttpError} if there are none. */
  readonly service = (): ServiceFacts => {
    if (this.#facts !== undefined) return this.#facts;
    // The refused request was the gateway's own question. The caller's request was not sent.
    if (this.#trouble instanceof NotAdmittedError)
      throw new NotAdmittedError(this.#trouble.advice, this.#trouble.replicas);
    if (this.#trouble instanceof RefusedError)
      throw new RefusedError(this.#trouble.code, this.#trouble.replicas);
    const message = `The gateway waits for the cluster, and has executed nothing: ${this.#trouble?.message ?? "no answer yet"}.`;
    throw new HttpError(503, "starting", message, { "Retry-After": "1" });
  };

  /**
   * Asks for a service's facts again, at most once a second, because replicas may have restarted with edited
   * code in the same epoch. The known facts stay if the cluster does not answer soon.
   */
  readonly refresh = async (): Promise<void> => {
    if (this.#facts?.kind === "functions") await this.isCurrent();
  };

  /** As {@link refresh}, and says whether the cluster has answered. */
  readonly isCurrent = (): Promise<boolean> => {
    const { signal } = this.#epoch;
    this.#refresh ??= this.#askFacts(signal, PROBE_MILLIS).then((found) => {
      setTimeout(() => {
        this.#refresh = undefined;
      }, REUSE_MILLIS).unref();
      if (signal.aborted || found instanceof Error) return false;
      this.#facts = found;
      return true;
    });
    return this.#refresh;
  };

  /** Asks for the facts of the client's epoch until the cluster answers. */
  enterEpoch(): void {
    this.#epoch.abort();
    this.#epoch = new AbortController();
    this.#refresh = undefined;
    const patience = sleep(PROBE_MILLIS, undefined, { ref: false });
    const learning = Promise.race([this.#learn(this.#epoch.signal), patience]).then(() => {
      if (this.learning === learning) this.learning = undefined;
    });
    this.learning = learning;
  }

  /**
   * Why the gateway cannot serve; empty if the cluster has just ordered an operation of the gateway's key.
   */
  async unreadiness(): Promise<readonly string[]> {
    const error = await this.#probeCluster();
    if (error !== undefined) return [error.message];
    return this.#facts === undefined ? ["the replicas have not described their service yet"] : [];
  }

  close(): void {
    this.#epoch.abort();
  }

  async #learn(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const found = (await this.#probeCluster()) ?? (await this.#askFacts(signal));
      if (signal.aborted) return;
      if (!(found instanceof Error)) return this.#adopt(found);
      if (found.message !== this.#trouble?.message)
        this.#logger.warn({ why: found.message }, "waiting for the cluster");
      this.#trouble = found;
      await sleep(REUSE_MILLIS, undefined, { ref: false });
    }
  }

  async #askFacts(signal: AbortSignal, millis = FACTS_MILLIS): Promise<ServiceFacts | Error> {
    const late = new AbortController();
    const reason = "too few replicas describe the service alike: check that they run the same program";
    const timer = setTimeout(() => late.abort(new Error(reason)), millis);
    try {
      return await askFacts(this.#client, this.#program, AbortSignal.any([signal, late.signal]));
    } catch (error) {
      return error as Error;
    } finally {
      clearTimeout(timer);
    }
  }

  #adopt(facts: ServiceFacts): void {
    this.#facts = facts;
    this.#trouble = undefined;
    const { name: service, version } = facts;
    this.#logger.info({ epoch: this.#client.cluster.epoch ?? 0, service, version }, "serving");
    this.onFacts?.(facts);
    const given = this.#program?.id?.name ?? service;
    if (given !== service)
      this.#logger.warn({ given, service }, "--program has another service, and is not used");
  }

  #probeCluster(): Promise<Error | undefined> {
    this.#probe ??= this.#client
      .submit(BARRIER, { deadlineMillis: PROBE_MILLIS })
      .then(
        () => undefined,
        (error: Error) => error,
      )
      .finally(() => {
        setTimeout(() => {
          this.#probe = undefined;
        }, REUSE_MILLIS).unref();
      });
    return this.#probe;
  }
}
