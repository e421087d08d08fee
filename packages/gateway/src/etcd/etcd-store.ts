import {
  type EtcdRequest,
  type EtcdStep,
  encodeEtcdRequest,
  isEtcdQuery,
} from "@destiny/core/key-value/etcd/requests";
import {
  decodeEtcdResult,
  type EtcdAnswer,
  type EtcdResult,
  type KeysResult,
} from "@destiny/core/key-value/etcd/results";
import { LARGE_VALUE_BYTES_MAX } from "@destiny/core/key-value/limits";
import { SHORT_RESULT_BYTES } from "@destiny/core/key-value/requests";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { OutcomeCode } from "@destiny/core/wire/clients/reply";
import { LIMITS } from "@destiny/core/wire/limits";
import type { Timing } from "@destiny/system/time/running-time";
import { pause } from "@destiny/system/time/waits";
import type { DataBackend, GatewayBackend, GatewayReply, RouteContext } from "../backend/backend.ts";
import type { GatewayEvents } from "../backend/gateway-events.ts";
import { httpErrorOfOutcome } from "../http/http-error.ts";
import { ofType } from "../store/ask-store.ts";
import { etcdError, type GrpcError } from "./errors.ts";
import type { Header } from "./messages.ts";

/** The result of this many steps without keys and values has at most `SHORT_RESULT_BYTES`. */
const SHORT_STEPS_MAX = 32;
/** The pause before a request that a pending deletion has put off is repeated. */
const DELETION_PAUSE_MILLIS = 150;
/** Pending deletions extend a request's deadline by at most this time. */
const DELETION_WAIT_MILLIS_MAX = 30_000;
const NOTHING: EtcdRequest = { type: "transaction", compare: [], success: [], failure: [] };

type Result<Type> = EtcdResult<EtcdAnswer & { readonly type: Type }>;

/** What the server for etcd's clients uses of a gateway. */
export interface EtcdContext extends Pick<RouteContext, "deadlineMillis"> {
  readonly backend: DataBackend & Pick<GatewayBackend, "service">;
  /** Returns a promise while the gateway is about to learn the cluster's service. */
  readonly learning?: () => Promise<unknown> | undefined;
  /** Makes the operation for an encoded request. */
  readonly wrap?: (request: Uint8Array) => Uint8Array;
}

/**
 * Sends the requests of etcd's API to the cluster's store. Methods reject with errors that `grpcErrorOf`
 * maps.
 */
export class EtcdStore {
  readonly events: GatewayEvents;
  readonly timing: Timing;
  /**
   * The id of the cluster, and of the one member that clients see. All gateways of a cluster have the same
   * id.
   */
  readonly id: number;
  /** The number of the cluster's replies so far. */
  replies = 0;
  /** The commands that wait for the cluster, and those that have got no reply. */
  readonly commands = { pending: 0, failed: 0 };
  readonly #context: EtcdContext;

  constructor(context: EtcdContext) {
    this.#context = context;
    this.events = context.backend.events;
    this.timing = context.backend.timing;
    this.id = Buffer.from(this.events.cluster, "latin1").readUIntBE(0, 6) || 1;
  }

  /** The same store, with each request wrapped. */
  wrapped(wrap: (request: Uint8Array) => Uint8Array): EtcdStore {
    return new EtcdStore({ ...this.#context, wrap });
  }

  header(revision: number): Header {
    return { clusterId: this.id, memberId: this.id, revision, raftTerm: 1 };
  }

  /** The newest revision. */
  async revision(): Promise<number> {
    return (await this.ask(NOTHING, "transaction")).revision;
  }

  /** Executes a transaction of one range, put or delete. */
  async runAlone(step: EtcdStep): Promise<KeysResult> {
    const { answer } = await this.ask(
      { type: "transaction", compare: [], success: [step], failure: [] },
      "transaction",
    );
    return answer.results[0] as KeysResult;
  }

  /** The time, by {@link timing}, at which a request that begins now times out. */
  #deadline(): number {
    return this.timing.runningMillis() + this.#context.deadlineMillis;
  }

  /** Executes a request, and rejects with etcd's error if the request has failed. */
  async ask<Type extends EtcdAnswer["type"]>(request: EtcdRequest, type: Type): Promise<Result<Type>> {
    const { revision, answer } = await this.execute(request);
    if (answer.type === "failed") throw etcdError(answer.failure);
    return { revision, answer: ofType<EtcdAnswer, Type>(answer, type) };
  }

  /**
   * Executes a request. While the store builds its index, the request is repeated as a command, which extends
   * the index. During a large deletion it is repeated as it is, and each answer renews its deadline.
   */
  async execute(request: EtcdRequest, deadline: number = this.#deadline()): Promise<EtcdResult> {
    const ready = this.#context.learning?.();
    if (ready !== undefined) await ready;
    const body = this.#encode(request);
    for (let isQuery = isEtcdQuery(request), end = deadline; ;) {
      const millis = Math.floor(end - this.timing.runningMillis());
      if (millis <= 0) throw etcdError("timed out");
      const result = this.#resultOf(
        request,
        await (isQuery
          ? this.#read(request, encodeOperation(OperationKind.Query, body), millis)
          : this.#submit(request, encodeOperation(OperationKind.Command, body), millis)),
      );
      if (result.answer.type === "deleting") {
        await pause(this.timing, DELETION_PAUSE_MILLIS);
        end = Math.min(this.#deadline(), deadline + DELETION_WAIT_MILLIS_MAX);
      } else if (result.answer.type === "indexing") isQuery = false;
      else return result;
    }
  }

  /** Throws if the cluster cannot take the request. */
  #encode(request: EtcdRequest): Uint8Array {
    if (this.#context.backend.service().kind !== "store")
      throw etcdError("not capable", "the cluster does not run the key-value store");
    const body = encodeEtcdRequest(request);
    if (body.length >= LIMITS.largeBytesMax) throw etcdError("too large");
    return this.#context.wrap?.(body) ?? body;
  }

  #resultOf(request: EtcdRequest, { outcome }: GatewayReply): EtcdResult {
    this.replies += 1;
    if (outcome.ok) return decodeEtcdResult(outcome.result);
    throw (outcome.code === OutcomeCode.Malformed && excessOf(request)) || httpErrorOfOutcome(outcome);
  }

  #read({ type }: EtcdRequest, operation: Uint8Array, millis: number): Promise<GatewayReply> {
    const { reads } = this.#context.backend;
    // All watches wait for their feed, so it passes the pages of ranges.
    if ((type === "page" || type === "largeFeed") && reads.readLarge !== undefined)
      return reads.readLarge(operation, millis, type === "largeFeed");
    return reads.read(operation, millis, null);
  }

  async #submit(request: EtcdRequest, operation: Uint8Array, millis: number): Promise<GatewayReply> {
    const isRenewal = request.type === "lease" && request.request.type === "keepAlive";
    this.commands.pending += 1;
    try {
      return await this.#context.backend.execute(
        operation,
        millis,
        isRenewal,
        hasShortResult(request) ? SHORT_RESULT_BYTES : undefined,
      );
    } catch (error) {
      this.commands.failed += 1;
      throw error;
    } finally {
      this.commands.pending -= 1;
    }
  }
}

/** The error for a request that the store cannot decode because a number or a value is above its limit. */
function excessOf(request: EtcdRequest): GrpcError | undefined {
  if (request.type === "skip") return etcdError("not capable", "an import takes revisions up to 2^46");
  return encodeEtcdRequest(request).length > LARGE_VALUE_BYTES_MAX ? etcdError("too large") : undefined;
}

function hasShortResult(request: EtcdRequest): boolean {
  if (request.type !== "transaction") return !isEtcdQuery(request);
  return [request.success, request.failure].every(
    (steps) => steps.length <= SHORT_STEPS_MAX && steps.every(onlyWrites),
  );
}

function onlyWrites(step: EtcdStep): boolean {
  return (step.type === "put" || step.type === "delete") && !step.withPrevious;
}
