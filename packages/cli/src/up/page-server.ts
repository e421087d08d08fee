import { randomBytes } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { errorText } from "@destiny/core/kernel/thrown";
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { refuseConditions } from "@destiny/gateway/http/conditions";
import { HttpError, httpErrorOf } from "@destiny/gateway/http/http-error";
import { readBody } from "@destiny/gateway/http/read-body";
import { pageFile } from "@destiny/gateway/page-files";
import { askData, QUESTION_BYTES_MAX } from "@destiny/node/data/data-port";
import { memberOf } from "@destiny/node/genesis/epoch";
import { describeSurvival } from "@destiny/node/genesis/survival";
import type { LiveReport, ProcessReport } from "@destiny/node/live/live-report";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import type { Placement } from "@destiny/operator/local/placement";
import { http } from "@destiny/system/network/http";
import { regionsOf } from "../wan/regions.ts";
import { forward, isForGateway, needsCaller } from "./forward.ts";
import { Gateways } from "./gateways.ts";
import { demandKey, guard } from "./guard.ts";
import { LOCAL_ADVICE } from "./local-advice.ts";
import { type MemberChange, MemberChanges } from "./member-changes.ts";
import { defaultCallerOf, type PageCaller } from "./page-caller.ts";
import { PageClients } from "./page-clients.ts";
import type { PageGateway } from "./page-gateway.ts";
import { ACTIONS, type Action, type ReplicaSwitches } from "./replica-switches.ts";
import { Traffic } from "./traffic.ts";

/** The length of the page's key, which must be too long to guess. */
const SECRET_BYTES = 18;
const CONNECTIONS_MAX = 256;
const REQUEST_TIMEOUT_MILLIS = 30_000;

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | string;
}

const DONE: Answer = { status: 204, headers: {}, body: "" };

/**
 * Serves the live page of a cluster on this machine, with switches for its replicas. The server runs outside
 * the replicas, so it survives the loss of any of them. It listens on loopback only.
 */
export class PageServer {
  /** May be replaced until the page's address is given out. */
  caller: PageCaller;
  readonly #cluster: LocalCluster;
  readonly #switches: ReplicaSwitches;
  readonly #placement: Placement | undefined;
  #gateways: Gateways;
  readonly #key: string = randomBytes(SECRET_BYTES).toString("base64url");
  readonly #server: Server;
  readonly #changes: MemberChanges;
  readonly #traffic = new Traffic();
  #clients: Promise<PageClients> | null = null;
  #ownGateway: Promise<PageGateway> | null = null;

  private constructor(cluster: LocalCluster, switches: ReplicaSwitches, placement?: Placement) {
    this.caller = defaultCallerOf(cluster);
    this.#placement = placement;
    this.#cluster = cluster;
    this.#switches = switches;
    this.#changes = new MemberChanges(cluster);
    this.#gateways = new Gateways(cluster.genesis);
    const timeouts = { requestTimeout: REQUEST_TIMEOUT_MILLIS, headersTimeout: REQUEST_TIMEOUT_MILLIS };
    this.#server = http.createServer(
      timeouts,
      (request, response) => void this.#onRequest(request, response),
    );
    this.#server.maxConnections = CONNECTIONS_MAX;
  }

  /** Starts the server on any free port. */
  static async open(
    cluster: LocalCluster,
    switches: ReplicaSwitches,
    placement?: Placement,
  ): Promise<PageServer> {
    const page = new PageServer(cluster, switches, placement);
    page.#server.listen(0, "127.0.0.1");
    await once(page.#server, "listening");
    return page;
  }

  /**
   * The address to open in a browser. Its fragment has the key that lets the page stop and start replicas. A
   * browser sends no fragment to a server.
   */
  get url(): string {
    return `http://127.0.0.1:${this.#port}/#key=${this.#key}`;
  }

  /** Called when the cluster has entered a later epoch. */
  onEpoch(): void {
    this.#gateways = new Gateways(this.#cluster.genesis);
    void this.#clients?.then((clients) => clients.follow()).catch(() => undefined);
  }

  async close(): Promise<void> {
    this.#traffic.stop();
    this.#server.close();
    this.#server.closeAllConnections();
    for (const opening of [this.#clients, this.#ownGateway])
      await (await opening?.catch(() => null))?.close();
  }

  get #port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get #running(): number[] {
    return this.#switches.reports.filter(({ state }) => state === "running").map(({ replica }) => replica);
  }

  async #onRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.on("error", () => undefined); // The browser has closed the connection.
    const answer = await this.#answer(request, response).catch(failure);
    if (answer === null) return;
    response.writeHead(answer.status, {
      "X-Content-Type-Options": "nosniff",
      "Cache-Control": "no-store",
      ...answer.headers,
      ...(answer.status !== 204 && { "Content-Length": Buffer.byteLength(answer.body) }),
    });
    response.end(answer.body);
    request.resume();
  }

  /** The answer to a request; null if a gateway has already written the response. */
  async #answer(request: IncomingMessage, response: ServerResponse): Promise<Answer | null> {
    guard(request, { port: this.#port, key: this.#key });
    refuseConditions(request);
    if (isForGateway(request)) {
      await this.#forward(request, response);
      return null;
    }
    const { method = "", url = "" } = request;
    if (method === "GET" || method === "HEAD") return this.#read(url);
    const [, first] = url.split("/");
    if (method === "PUT" && first === "kv") return this.#put(request, url.slice("/kv/".length));
    if (method !== "POST") throw new HttpError(405, "method", "This path takes GET.");
    return this.#post(request, url);
  }

  #post(request: IncomingMessage, url: string): Promise<Answer> | Answer {
    const [, first = "", second = "", third = ""] = url.split("/");
    // Data is read by POST, for which the guard demands the page's key and origin.
    if (url === "/data") return this.#data(request);
    if (first === "replicas") return this.#act(second, third);
    if (first === "members") return this.#change(changeOf(second, third));
    if (first === "traffic") return this.#switchTraffic(second);
    throw new HttpError(405, "method", "This path takes GET.");
  }

  async #forward(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (!needsCaller(request)) return forward(request, response, this.#gateways.firstOf(this.#running));
    demandKey(request, this.#key);
    this.#ownGateway ??= import("./page-gateway.ts").then(({ openPageGateway }) =>
      openPageGateway(this.#cluster, this.caller),
    );
    const gateway = await this.#ownGateway.catch((error: unknown) => {
      this.#ownGateway = null;
      throw new HttpError(503, "down", errorText(error));
    });
    return forward(request, response, gateway);
  }

  async #read(path: string): Promise<Answer> {
    if (path === "/live") return json(await this.#report());
    const slot = /^\/batches\/(\d{1,15})$/.exec(path)?.[1];
    if (slot !== undefined) {
      const { replicas } = await this.#gateways.slot(this.#running, Number(slot));
      const clients = await this.#clients?.catch(() => null);
      return json({ replicas, clients: clients?.timesOf(Number(slot)) ?? [] });
    }
    const file = await pageFile(path === "/" ? "/page.html" : path);
    if (file !== null) return { status: 200, ...file };
    throw new HttpError(404, "no-such-path", "There is the page at /, and what it is made of.");
  }

  async #report(): Promise<LiveReport> {
    this.#traffic.seen();
    const { genesis, description } = this.#cluster;
    const { n, f, quorum } = description.faults;
    const replicas = await this.#gateways.live(this.#running);
    const keyValue = replicas.every(({ status }) => status.keyValue);
    const members = this.#cluster.genesis.replicas.map(memberOf);
    const byMember = <T extends ProcessReport>(report: T): T => ({
      ...report,
      replica: members[report.replica],
    });
    return {
      at: Date.now(),
      cluster: {
        protocol: genesis.protocol,
        n,
        f,
        quorum,
        keyValue,
        survives: describeSurvival(genesis),
        advice: LOCAL_ADVICE,
      },
      replicas,
      local: {
        change: this.#changes.report,
        processes: this.#switches.reports.map(byMember),
        events: this.#switches.events.map(byMember),
        traffic: this.#traffic.report,
        regions: regionsOf(genesis, this.#placement),
        caller: this.caller.description,
      },
    };
  }

  async #data(request: IncomingMessage): Promise<Answer> {
    const question = await readBody(request, QUESTION_BYTES_MAX);
    const folders = this.#running.map((id) => this.#cluster.replicaDirectory(id));
    // No replica answers between two epochs. That is usual, and a browser would log an error status.
    return json(await askData(folders, question).catch((error) => ({ unavailable: errorText(error) })));
  }

  async #act(replica: string, action: string): Promise<Answer> {
    const id = this.#cluster.genesis.replicas.find((each) => String(memberOf(each)) === replica)?.id;
    const known = ACTIONS.find((each) => each === action);
    if (known === undefined || id === undefined) {
      throw new HttpError(404, "no-such-path", `There is /replicas/ID/ with ${ACTIONS.join(", ")}.`);
    }
    if (await this.#do(id, known)) {
      if (known === "start" || known === "resume")
        void this.#clients?.then((clients) => clients.renew(id)).catch(() => undefined);
      return DONE;
    }
    throw new HttpError(409, "state", `Replica ${replica} is in no state to do that: look again.`);
  }

  async #do(replica: number, action: Action): Promise<boolean> {
    try {
      return await this.#switches.act(replica, action);
    } catch (error) {
      throw new HttpError(500, "failed", errorText(error));
    }
  }

  #change(change: MemberChange): Answer {
    const down = this.#switches.reports
      .filter(({ state }) => state !== "running")
      .map(({ replica }) => replica);
    if (this.#changes.begin(change, down)) return DONE;
    throw new HttpError(409, "state", "Another change of members is running.");
  }

  async #switchTraffic(action: string): Promise<Answer> {
    if (action === "start") this.#traffic.start(await this.#connect());
    else if (action === "stop") this.#traffic.stop();
    else throw new HttpError(404, "no-such-path", "There are /traffic/start and /traffic/stop.");
    return DONE;
  }

  async #put(request: IncomingMessage, encoded: string): Promise<Answer> {
    const key = keyOf(encoded);
    const value = await readBody(request, VALUE_BYTES_MAX);
    const clients = await this.#connect();
    const { seq, entry } = await clients.put(key, value);
    return { ...DONE, headers: { "Destiny-Seq": String(seq), "Destiny-Entry": String(entry) } };
  }

  /** Returns the page's clients, and opens them on first use. */
  async #connect(): Promise<PageClients> {
    this.#clients ??= PageClients.open(this.#cluster);
    try {
      return await this.#clients;
    } catch (error) {
      this.#clients = null;
      throw new HttpError(503, "down", errorText(error));
    }
  }
}

function changeOf(member: string, type: string): MemberChange {
  if (member === "add") return { type: "add" };
  if (/^\d{1,5}$/.test(member) && (type === "replace" || type === "remove"))
    return { type, member: Number(member) };
  throw new HttpError(
    404,
    "no-such-path",
    "There are /members/add, and /members/NUMBER/ with replace or remove.",
  );
}

function keyOf(encoded: string): string {
  try {
    const key = decodeURIComponent(encoded);
    if (key !== "" && Buffer.byteLength(key) <= KEY_BYTES_MAX) return key;
  } catch {
    // The key is not percent-encoded UTF-8.
  }
  throw new HttpError(400, "bad-key", `A key has 1 to ${KEY_BYTES_MAX} bytes.`);
}

function json(value: unknown): Answer {
  return { status: 200, headers: { "Content-Type": "application/json" }, body: JSON.stringify(value) };
}

function failure(error: unknown): Answer {
  const { status, code, message } = httpErrorOf(error) ?? new HttpError(500, "internal", errorText(error));
  return { ...json({ error: { code, message } }), status };
}
