import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { AddressQuotas } from "../../http/address-quotas.ts";
import { type Answer, JSON_TYPE, METRICS_TYPE } from "../../http/answer.ts";
import { mayBeBrowser } from "../../http/browser-headers.ts";
import { withoutQuery } from "../../http/target.ts";
import type { Call } from "../call.ts";
import { etcdError, GrpcError, grpcErrorOf, Status } from "../errors.ts";
import type { GrpcMethod, GrpcServerOptions } from "../grpc/grpc-server.ts";
import type { HealthService } from "../health-service.ts";
import { GRPC_LIMITS, JSON_LIMITS } from "../limits.ts";
import { ETCD_MINOR_VERSION, ETCD_VERSION } from "../maintenance-service.ts";
import { grpcPathOfJson, refusalOf } from "../method-names.ts";
import { answerChecks, CHECK_PATHS } from "./health-checks.ts";
import { JsonCall } from "./json-call.ts";
import { errorBodyOf, requestsOf } from "./json-codec.ts";

const STATUS_PATHS = ["/version", "/health", "/livez", "/readyz", "/metrics"];
const VERSIONS = JSON.stringify({
  etcdserver: ETCD_VERSION,
  etcdcluster: ETCD_MINOR_VERSION,
  storage: ETCD_MINOR_VERSION,
});

type Kind = "calls" | "streams" | "probes";

interface JsonApiOptions extends Pick<GrpcServerOptions, "callsMax" | "unexpected"> {
  /** The methods by their paths in gRPC. */
  readonly methods: ReadonlyMap<string, GrpcMethod>;
  /** Throws unless the call may use the method at this path. */
  readonly authorize: (call: Call, path: string) => void;
  readonly health: HealthService;
  readonly metrics: () => Promise<string>;
}

/** What etcd serves beside gRPC: the same methods as JSON, its version, its health and its metrics. */
export class JsonApi {
  readonly #options: JsonApiOptions;
  readonly #quotas: Readonly<Record<Kind, AddressQuotas>>;
  readonly #heldBytes = new AddressQuotas(GRPC_LIMITS.heldBytesMax);
  readonly #pipelined = new WeakMap<Socket, number>();

  constructor(options: JsonApiOptions) {
    this.#options = options;
    const quota = (): AddressQuotas => new AddressQuotas(options.callsMax);
    this.#quotas = { calls: quota(), streams: quota(), probes: quota() };
  }

  /**
   * Answers a request. A pipelined request waits for its turn, because Node does not tell a queued response
   * that its client has gone.
   */
  handle(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    if (response.socket !== null) return void this.#serve(request, response);
    if (this.#countPipelined(socket, 1) > JSON_LIMITS.pipelinedMax) socket.destroy();
    response.once("socket", () => {
      this.#countPipelined(socket, -1);
      queueMicrotask(() => socket.destroyed || void this.#serve(request, response));
    });
  }

  #countPipelined(socket: Socket, change: number): number {
    const count = (this.#pipelined.get(socket) ?? 0) + change;
    this.#pipelined.set(socket, count);
    return count;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const call = new JsonCall(request, response, this.#heldBytes);
    try {
      await this.#route(call, request, response);
    } catch (error) {
      const known = grpcErrorOf(error);
      if (known === undefined) this.#options.unexpected(error);
      call.end(known ?? new GrpcError(Status.Internal, "the gateway failed"));
    }
  }

  async #route(call: JsonCall, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url = "", method: verb = "", headers } = request;
    const path = withoutQuery(url);
    if (this.#options.methods.has(path))
      return call.finish(415, errorBodyOf(Status.InvalidArgument, `${path} takes gRPC; JSON is under /v3/`));
    const grpcPath = grpcPathOfJson(path) ?? "";
    const method = this.#options.methods.get(grpcPath);
    if (method === undefined && !STATUS_PATHS.includes(path) && !CHECK_PATHS.has(path)) {
      const paths = `this port serves etcd's API under /v3/, and ${STATUS_PATHS.join(", ")}`;
      throw refusalOf(path) ?? new GrpcError(Status.NotFound, `no such path: ${paths}`);
    }
    const verbs = method === undefined ? ["GET", "HEAD"] : ["POST"];
    if (!verbs.includes(verb)) {
      response.setHeader("Allow", verbs.join(", "));
      return call.finish(405, errorBodyOf(Status.Unimplemented, `${path} takes ${verbs[0]}`));
    }
    if (method === undefined) {
      const query = new URLSearchParams(url.slice(path.length));
      return this.#counted("probes", call, async () => {
        const { status, headers: own, body } = await this.#answerStatus(path, query);
        for (const [name, value] of Object.entries(own)) response.setHeader(name, value);
        call.finish(status, `${body}`);
      });
    }
    call.isStreaming = "streaming" in method;
    // Any site can make its visitor's browser post to a port of the visitor's machine.
    if (mayBeBrowser(headers)) throw etcdError("denied", "browsers may use only the gateway's HTTP port");
    this.#options.authorize(call, grpcPath);
    await this.#counted(call.isStreaming ? "streams" : "calls", call, () => serveMethod(call, method));
  }

  async #answerStatus(path: string, query: URLSearchParams): Promise<Answer> {
    const { health, metrics } = this.#options;
    if (path === "/version") return { status: 200, headers: JSON_TYPE, body: VERSIONS };
    if (path === "/metrics")
      return { status: 200, headers: { "Content-Type": METRICS_TYPE }, body: await metrics() };
    return path === "/health" ? health.report(query) : answerChecks(path, query, () => health.unreadiness());
  }

  /** A call counts until its work is done and its response has closed. */
  async #counted(kind: Kind, call: JsonCall, serve: () => Promise<void>): Promise<void> {
    if (!this.#quotas[kind].hasRoom(call.address)) {
      const quota = `${this.#options.callsMax} ${kind} (--requests-max)`;
      throw etcdError("busy", `this address has reached its share of ${quota}`);
    }
    const free = this.#quotas[kind].take(call.address);
    try {
      await serve();
    } finally {
      call.onClose(free);
    }
  }
}

async function serveMethod(call: JsonCall, method: GrpcMethod): Promise<void> {
  const texts = call.isDuplex ? call.receiveEach() : [(await call.receive()).trim() || "{}"];
  const requests = whileOpen(call, method, texts);
  if ("unary" in method) {
    for await (const request of requests)
      await call.respond(method.response, await method.unary(request, call));
  } else {
    await method.streaming({ call, requests, send: (response) => call.send(method.response, response) });
    call.end();
  }
}

async function* whileOpen(
  call: JsonCall,
  method: GrpcMethod,
  texts: AsyncIterable<string> | readonly string[],
): AsyncGenerator<never> {
  for await (const text of texts) {
    for (const request of requestsOf(method.request, text, call.isStreaming ? JSON_LIMITS.requestsMax : 1))
      if (!call.isOver) yield request as never;
  }
}
