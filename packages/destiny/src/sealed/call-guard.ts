// Checks calls against the version that is running, whatever definition has encoded them.
import { DeadlineError } from "@destiny/client/client-errors";
import { HeldCalls } from "@destiny/client/events/held-calls";
import type { ServiceChecks } from "@destiny/client/sealed/service-checks";
import type { Transport } from "../transport.ts";
import { callIn, refusalOfOperation } from "./call-refusals.ts";

/** A live query that is held back for this long is told that the cluster cannot be reached. */
const STALE_MILLIS = 3_000;
/** The pause after a live query could not begin doubles between these. */
const PAUSE_MILLIS = { first: 1_000, max: 8_000 } as const;

type LiveQueries = NonNullable<Transport["subscriptions"]>;

interface Settings {
  readonly timing: ConstructorParameters<typeof HeldCalls>[0];
  /** The clock that stands while bytes arrive. */
  readonly line: Settings["timing"];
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
  readonly #starting = new Set<Promise<void>>();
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

  /**
   * As `Transport.subscriptions`. A live query waits while the cluster cannot be reached, and is stale then. One that
   * cannot begin for another reason says so, and tries again.
   */
  readonly subscribe: LiveQueries["subscribe"] = (operations, subscriber) => {
    const { timing, line, timeoutMillis } = this.#settings;
    let stop: (() => void) | undefined;
    let isEnded = false;
    let isStale = false;
    let pauseMillis: number = PAUSE_MILLIS.first;
    const late = new line.Countdown(STALE_MILLIS, () => {
      isStale = true;
      subscriber.onStale?.(true);
    });
    const begin = async (): Promise<void> => {
      const checks = operations.map((operation) => this.#checkOf(operation));
      await this.#held.run({ deadlineMillis: timeoutMillis }, async () => {
        for (const check of checks) check();
        if (isEnded) return;
        stop = this.#transport.subscriptions?.subscribe(operations, subscriber);
        late.stop();
        if (isStale) subscriber.onStale?.(false);
      });
    };
    const retry = (error: unknown): Promise<void> | undefined => {
      if (isEnded) return undefined;
      if (error instanceof DeadlineError) return begin().catch(retry);
      late.stop();
      const timer = timing.inBackground(pauseMillis, attempt);
      stop = () => timer.stop();
      pauseMillis = Math.min(2 * pauseMillis, PAUSE_MILLIS.max);
      return void subscriber.onRefused?.(error);
    };
    const attempt = (): void => {
      const starting = begin()
        .catch(retry)
        .finally(() => this.#starting.delete(starting));
      this.#starting.add(starting);
    };
    attempt();
    return () => {
      isEnded = true;
      late.stop();
      stop?.();
    };
  };

  /** As `Transport.subscriptions`, also for the live queries that are held back. */
  async catchUp(): Promise<void> {
    await Promise.all(this.#starting);
    await this.#transport.subscriptions?.catchUp();
  }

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
