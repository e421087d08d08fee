import type { Worker } from "node:worker_threads";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Delivery } from "@destiny/core/ordering/orderer";
import type { Service } from "@destiny/core/service/interface/service";
import { withState } from "@destiny/core/service/interface/with-state";
import { toHex } from "@destiny/core/wire/hex";
import { requestsOf } from "@destiny/core/wire/peers/batch";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { functionNameOf } from "@destiny/runtime/determinism/output/function-name";
import { inScope } from "@destiny/runtime/program/command-scope";
import { startThread } from "@destiny/system/threads/start-thread";
import type { Logger } from "pino";
import { tellParent } from "./parent-channel.ts";
import { releaseStopSignals } from "./stop-requests.ts";

/** The data that the watchdog's thread is started with. */
export interface WatchdogData {
  readonly replica: ReplicaId;
  /** One element: the number of the call that runs, or 0 between calls. */
  readonly call: Int32Array;
  /** One element: the slot that executes. */
  readonly slot: Float64Array;
  /** The key, for `Symbol.for`, of the global function that gives the {@link StuckCall}. */
  readonly hook: string;
  /** Whether errors are logged. */
  readonly logs: boolean;
  /** The process whose end also ends this process; null if there is none. */
  readonly parent: number | null;
}

/** A call of the service that has not returned. */
export interface StuckCall {
  /** The name of the function; `apply` or `query` for a service that `defineService` did not make. */
  readonly function: string;
  /** The client's public key, in hexadecimal. */
  readonly caller: string | null;
}

/** Options of {@link WatchedService}. */
export interface WatchOptions extends Pick<WatchdogData, "replica" | "parent"> {
  readonly logger: Logger;
}

const HOOK_SYMBOL_KEY = "destiny.stuck-call";
const CALL_NUMBER_MAX = 0x7fff_ffff;
/** The name under which a stuck background step is reported. */
const BACKGROUND_STEP = "convertEach, repairEach or the key function of an index";
const NO_BODY: Uint8Array = new Uint8Array(0);

/**
 * Notices a function of the service that does not return. Such a function blocks the event loop, and with it
 * the log and all signal handlers, so a thread watches the calls. A call costs two writes to shared memory:
 * the details are looked up only for a stuck call.
 */
export class WatchedService {
  readonly #sharedCallNumber: Int32Array = new Int32Array(new SharedArrayBuffer(4));
  readonly #sharedSlot: Float64Array = new Float64Array(new SharedArrayBuffer(8));
  readonly #worker: Worker;
  #callCount = 0;
  #delivery: Delivery | null = null;
  #method = "apply";
  #body: Uint8Array = NO_BODY;
  #restoreSignals: (() => void) | null = null;

  constructor({ replica, parent, logger }: WatchOptions) {
    Reflect.set(globalThis, Symbol.for(HOOK_SYMBOL_KEY), () => this.#onStuck());
    const logs = logger.isLevelEnabled("error");
    const workerData: WatchdogData = {
      replica,
      parent,
      logs,
      hook: HOOK_SYMBOL_KEY,
      call: this.#sharedCallNumber,
      slot: this.#sharedSlot,
    };
    this.#worker = startThread(watchdogFile(), { workerData });
    this.#worker.on("error", (err) => logger.warn({ err }, "the service is no longer watched")).unref();
  }

  /** Wraps a service so that the watchdog's thread sees when its calls begin and end. */
  watch(service: Service): Service {
    const { background } = service.state;
    const step = this.#watched(BACKGROUND_STEP, () => background?.step()).bind(undefined, NO_BODY, undefined);
    // A state of collections has a constant number of pages, so it can be copied.
    const state = background ? { ...service.state, background: { ...background, step } } : service.state;
    return {
      ...withState(service, state),
      apply: this.#watched("apply", service.apply.bind(service)),
      query: this.#watched("query", service.query.bind(service)),
    };
  }

  /** Called before the commands of an entry execute. Notes the entry, for the report of a stuck call. */
  onExecuting(delivery: Delivery): void {
    this.#delivery = delivery;
    this.#sharedSlot[0] = delivery.seq;
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }

  #watched<Result>(method: string, call: (...given: Parameters<Service["apply"]>) => Result): typeof call {
    return (body, invocation) => {
      this.#method = method;
      this.#body = body;
      this.#callCount = (this.#callCount % CALL_NUMBER_MAX) + 1;
      Atomics.store(this.#sharedCallNumber, 0, this.#callCount);
      try {
        return call(body, invocation);
      } finally {
        Atomics.store(this.#sharedCallNumber, 0, 0);
        this.#restoreSignals?.();
        this.#restoreSignals = null;
      }
    };
  }

  /**
   * Runs on the main thread in the middle of the stuck call, invoked by the watchdog through the inspector.
   * Returns null if the call has returned in the meantime.
   */
  #onStuck(): StuckCall | null {
    if (this.#sharedCallNumber[0] === 0) return null;
    this.#restoreSignals ??= releaseStopSignals();
    const stuck = functionNameOf(this.#body) ?? this.#method;
    // The guard must not take the message for an act of the function, which may yet return.
    inScope("replica", () => tellParent({ stuck }));
    return { function: stuck, caller: this.#caller() };
  }

  /**
   * Finds the client of the running call. The body is a view that ends where its operation ends, which
   * identifies the request.
   */
  #caller(): string | null {
    const body = this.#body;
    const contains = ({ buffer, byteOffset, length }: Uint8Array): boolean =>
      buffer === body.buffer && byteOffset + length === body.byteOffset + body.length;
    const requests = this.#delivery === null ? [] : requestsOf(this.#delivery.value, digestOf);
    const request = requests.find(({ operations }) => operations.some(contains));
    return request === undefined ? null : toHex(request.identity);
  }
}

/**
 * The file of the watchdog's thread. A thread needs compiled JavaScript, also when tests run this module from
 * its source.
 */
function watchdogFile(): URL {
  return new URL("../../dist/process/watchdog.js", import.meta.url);
}
