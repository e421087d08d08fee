import { EventEmitter, once } from "node:events";
import { CursorTooOldError, ReadRefusedError } from "@destiny/client/client-errors";
import type { EventStreamOptions } from "@destiny/client/events/stream-options";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { ReadSource } from "@destiny/core/replica/base/read-source";
import type { QuerySource } from "@destiny/core/replica/reads/gateway/state-queries";
import {
  type ChangeRequest,
  decodeChangeQuestion,
  encodeChangeRequest,
} from "@destiny/core/replica/state/events/change-questions";
import { ALL_EVENTS, passes } from "@destiny/core/replica/state/events/event-questions";
import type { ServiceEvent } from "@destiny/core/service/interface/invocation";
import type { Service } from "@destiny/core/service/interface/service";
import type { ChangePage } from "@destiny/core/service/interface/service-traits";
import { ReadRefusal } from "@destiny/core/wire/clients/client-reads";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import type { ReplicaBackend, ReplicaContext } from "@destiny/gateway/backend/backend";
import { EventStreams, type StreamOptions } from "@destiny/gateway/backend/event-streams";
import { GatewayReads } from "@destiny/gateway/backend/gateway-reads";
import type { BearerToken } from "@destiny/gateway/http/bearer-token";
import { HttpError } from "@destiny/gateway/http/http-error";
import { HttpGateway } from "@destiny/gateway/http-gateway";
import { IdempotencyKeys, type IdempotencyOptions } from "@destiny/gateway/idempotency/idempotency-keys";
import { route } from "@destiny/gateway/routes";
import { takesEntityTags } from "@destiny/gateway/store/store-routes";
import { factsOnDemand } from "@destiny/node/process/facts/facts-on-demand";
import { REAL_TIMING } from "@destiny/system/time/running-time";

/** A service that executes in this process, and the events that it has emitted. */
export interface LocalService {
  readonly service: Service;
  readonly events: readonly ServiceEvent[];
  execute(operation: Uint8Array, caller: string): Outcome;
  changeSource?(): ReadSource;
}

/** What a test chooses of its gateway. */
export interface BedOptions extends Partial<StreamOptions> {
  readonly deadlineMillis?: number;
  readonly token?: BearerToken;
  readonly isServiceCurrent?: () => Promise<boolean>;
  /** Needed for requests with idempotency keys. */
  readonly idempotency?: Omit<IdempotencyOptions, "epoch">;
}

/** A gateway with all routes on a free port, in front of a service without replication. */
export class GatewayBed {
  /** The gateway's own key. */
  static readonly KEY: string = "g".repeat(32);
  /** The events up to this number count as no longer kept. */
  expired = 0;
  /** How many events the routes have taken from their streams. */
  taken = 0;
  readonly unexpected: unknown[] = [];
  /**
   * The replica whose state answers queries. Without one, every linearizable query is executed like a
   * command.
   */
  source: QuerySource | null = null;
  /** Runs before each operation, which it can delay or fail. */
  beforeExecution: (() => Promise<void>) | undefined;
  readonly context: ReplicaContext;
  readonly #local: LocalService;
  readonly #executed = new EventEmitter().setMaxListeners(0);
  #gateway: HttpGateway | undefined;

  private constructor(local: LocalService, options: BedOptions) {
    this.#local = local;
    this.context = {
      backend: this.#backend(options),
      deadlineMillis: options.deadlineMillis ?? 30_000,
    };
  }

  static async open(local: LocalService, options: BedOptions = {}): Promise<GatewayBed> {
    const bed = new GatewayBed(local, options);
    await bed.#listen(options);
    return bed;
  }

  async #listen(options: BedOptions): Promise<void> {
    const { context } = this;
    this.#gateway = await HttpGateway.open({
      listen: { host: "127.0.0.1", port: 0 },
      setting: "listen.http",
      answer: (request) => route(request, context),
      takesEntityTags: (request) => takesEntityTags(request, context),
      origins: [],
      token: options.token,
      limits: { connectionsMax: 64, commandsMax: 16, requestTimeoutMillis: 5_000 },
      answered: () => undefined,
      unexpected: (error) => void this.unexpected.push(error),
    });
  }

  /** Sends a request such as `PUT /kv/a`. */
  send(line: string, body?: string | Uint8Array, headers: Record<string, string> = {}): Promise<Response> {
    const [method = "", path] = line.split(" ");
    return fetch(`${this.origin}${path}`, { method, body: body ?? null, headers });
  }

  get origin(): string {
    return `http://127.0.0.1:${this.#gateway?.port}`;
  }

  /**
   * As {@link send}. Gives the status with the error's code and message, or with the body, parsed if it is
   * JSON.
   */
  async ask(
    ...request: Parameters<GatewayBed["send"]>
  ): Promise<{ readonly status: number; readonly body: unknown }> {
    const response = await this.send(...request);
    const text = await response.text();
    const body = response.headers.get("Content-Type") === "application/json" ? JSON.parse(text) : text;
    return { status: response.status, body, ...(response.ok ? {} : body.error) };
  }

  async close(): Promise<void> {
    await this.#gateway?.close();
  }

  #backend({
    deadlineMillis: _,
    token,
    idempotency,
    isServiceCurrent = async () => true,
    ...streams
  }: BedOptions): ReplicaBackend {
    const local = this.#local;
    const parts: Pick<
      ReplicaBackend,
      | "timing"
      | "execute"
      | "executeForReceipt"
      | "reads"
      | "service"
      | "events"
      | "streams"
      | "isServiceCurrent"
    > = {
      isServiceCurrent,
      execute: async (operation) => {
        await this.beforeExecution?.();
        const outcome = local.execute(operation, GatewayBed.KEY);
        this.#executed.emit("executed");
        return { outcome, seq: 1, entry: 0 };
      },
      executeForReceipt: () => Promise.reject(new HttpError(501, "unsupported", "There are no replicas.")),
      timing: REAL_TIMING,
      reads: new GatewayReads({
        caller: GatewayBed.KEY,
        cluster: "c".repeat(32),
        deadlineMillis: 30_000,
        waitingMax: 2,
        source: () => this.source,
        execute: (operation, deadlineMillis) => parts.execute(operation, deadlineMillis),
      }),
      service: factsOnDemand(local.service, GatewayBed.KEY),
      events: {
        cluster: "c".repeat(32),
        read: (options) => this.#read(options),
        changes: () => (request, signal) => this.readChanges(request, signal),
        newest: async () => local.events.length,
      },
      streams: new EventStreams({ unexpected: (error) => void this.unexpected.push(error), ...streams }),
    };
    return {
      ...parts,
      token,
      idempotency:
        idempotency &&
        new IdempotencyKeys({ epoch: () => ({ featureLevel: NEWEST_FEATURE_LEVEL }), ...idempotency }),
    } as ReplicaBackend;
  }

  /** What a replica would certify of the store's history. */
  async readChanges(request: ChangeRequest, signal: AbortSignal): Promise<ChangePage | null> {
    for (const bytes = encodeChangeRequest(request); ; await once(this.#executed, "executed", { signal })) {
      const source = this.#local.changeSource?.();
      if (source === undefined) throw new ReadRefusedError(ReadRefusal.Unsupported);
      if (!source.allows(GatewayBed.KEY, bytes)) throw new ReadRefusedError(ReadRefusal.Forbidden);
      const question = source.resolve(bytes);
      if (question === null) continue;
      const encoded = source.answer(question);
      return typeof encoded === "string" ? null : { ...decodeChangeQuestion(question), encoded };
    }
  }

  async *#read<T>({
    after = 0,
    filter = ALL_EVENTS,
    signal,
    present,
  }: EventStreamOptions<T>): AsyncGenerator<T> {
    for (let position = after === "oldest" ? this.expired : Number(after); signal?.aborted !== true;) {
      if (position < this.expired) throw CursorTooOldError.expired(position, this.expired);
      const event = this.#local.events[position];
      if (event === undefined) {
        await once(this.#executed, "executed", { signal }).catch(() => undefined);
        continue;
      }
      position += 1;
      this.taken += 1;
      if (passes(filter, event.key)) yield present({ ...event, number: position });
    }
  }
}

/**
 * The messages of a stream of server-sent events, each with its fields. A comment is the field with the empty
 * name.
 */
export async function* serverSentEvents(response: Response): AsyncGenerator<Record<string, string>> {
  let text = "";
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const messages = (text + chunk).split("\n\n");
    text = messages.pop() ?? "";
    for (const message of messages) {
      yield Object.fromEntries(message.split("\n").map((line) => line.split(/: ?(.*)/s, 2)));
    }
  }
}

/** The data of the next events of a stream, parsed. The stream is closed afterwards. */
export async function takeEvents(response: Response, count: number): Promise<Record<string, unknown>[]> {
  const events: Record<string, unknown>[] = [];
  for await (const { data } of serverSentEvents(response)) {
    if (data !== undefined && events.push(JSON.parse(data)) === count) break;
  }
  return events;
}
