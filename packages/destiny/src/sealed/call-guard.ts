// Checks calls against the version that is running, whatever definition has encoded them.
import { DeadlineError } from "@destiny/client/client-errors";
import { HeldCalls } from "@destiny/client/events/held-calls";
import type { ServiceChecks } from "@destiny/client/sealed/service-checks";
import type { Transport } from "../transport.ts";
import { callIn, refusalOfOperation } from "./call-refusals.ts";

/** A live query that is held back for this long is told that the cluster cannot be reached. */
const STALE_MILLIS = 3_000;

interface Settings {
  readonly timing: ConstructorParameters<typeof HeldCalls>[0];
  readonly timeoutMillis: number;
  /** The newest epoch that the client knows; undefined if nobody can seal in it. */
  epoch(): number | undefined;
  read(): Promise<ServiceChecks>;
}

/** Holds a connection's calls back until it knows the running version's sealed places. They keep their order. */
export class CallGuard {
  readonly #transport: Transport;
  readonly #settings: Settings;
  readonly #held: HeldCalls;
  #known: { readonly epoch: number | undefined; readonly checks: ServiceChecks } | undefined;
  #isReading = false;

  constructor(transport: Transport, settings: Settings) {
    this.#transport = transport;
    this.#settings = settings;
    this.#held = new HeldCalls(settings.timing);
  }

  /** As `Transport.execute`. */
  readonly execute: Transport["execute"] = (operation, options, receipt) => {
    const limits = {
      deadlineMillis: options.timeoutMillis ?? this.#settings.timeoutMillis,
      signal: options.signal,
    };
    const check = this.#checkOf(operation.bytes);
    return this.#held.run(limits, (left) => {
      if (options.signal?.aborted !== true) check();
      const given = left === limits ? options : { ...options, timeoutMillis: left.deadlineMillis };
      return this.#transport.execute(operation, given, receipt);
    });
  };

  /** As `Transport.subscriptions`. A live query waits while the cluster cannot be reached, and is stale then. */
  readonly subscribe: NonNullable<Transport["subscriptions"]>["subscribe"] = (operation, subscriber) => {
    let end: (() => void) | undefined;
    let isEnded = false;
    let isStale = false;
    const late = new this.#settings.timing.Countdown(STALE_MILLIS, () => {
      isStale = true;
      subscriber.onStale?.(true);
    });
    const begin = async (): Promise<void> => {
      const check = this.#checkOf(operation);
      await this.#held.run({ deadlineMillis: this.#settings.timeoutMillis }, async () => {
        check();
        if (isEnded) return;
        late.stop();
        if (isStale) subscriber.onStale?.(false);
        end = this.#transport.subscriptions?.subscribe(operation, subscriber);
      });
    };
    const retry = (error: unknown): void => {
      if (isEnded) return;
      if (error instanceof DeadlineError) return void begin().catch(retry);
      late.stop();
      subscriber.end(error);
    };
    begin().catch(retry);
    return () => {
      isEnded = true;
      late.stop();
      end?.();
    };
  };

  /** Reads the places if they are unknown, or if they refuse the call, because an upgrade may have changed them. */
  #checkOf(operation: Uint8Array): () => void {
    const epoch = this.#settings.epoch();
    if (epoch === undefined) return () => undefined;
    const known = this.#known?.epoch === epoch ? this.#known.checks : undefined;
    const isInDoubt = known ? refusalOfOperation(known, operation) : (callIn(operation)?.length ?? 0) > 1;
    if (!isInDoubt) return () => undefined;
    if (!this.#isReading) void this.#held.behind(this.#read());
    return () => {
      if (this.#known === undefined) throw new DeadlineError("too few replicas answered in time", false);
      const refusal = refusalOfOperation(this.#known.checks, operation);
      if (refusal !== undefined) throw refusal;
    };
  }

  async #read(): Promise<void> {
    this.#isReading = true;
    try {
      const checks = await this.#settings.read();
      this.#known = { epoch: this.#settings.epoch(), checks };
    } catch (error) {
      // Replicas that refuse the read will refuse the held calls too. A later call reads again.
      const checks = this.#known?.checks ?? { functions: [] };
      this.#known = error instanceof DeadlineError ? undefined : { epoch: undefined, checks };
    }
    this.#isReading = false;
  }
}
