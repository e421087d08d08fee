import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { type Level, rulesOf } from "@destiny/core/kernel/rules";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import type { Reply } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import type { Approval } from "@destiny/core/wire/members/approval";
import { digestOfReplacement, readmissionOf } from "@destiny/core/wire/members/readmission";
import { requestsOf } from "@destiny/core/wire/peers/batch";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ObservedWork } from "../../harness/observed-work.ts";
import type { Observer } from "../../harness/observer.ts";
import type { PlayedService } from "../../harness/played-service.ts";
import type { LogEntry } from "../global-log.ts";
import type { Memberships, ReadmissionRequest } from "../memberships.ts";
import { u48, viewOf } from "../resources/read-bytes.ts";
import { demand } from "../violation.ts";
import { ModelClients } from "./model-clients.ts";
import type { ModelEpoch } from "./model-epoch.ts";
import type { ModelRun } from "./model-requests.ts";
import { MALFORMED, ModelStore } from "./model-store.ts";
import { ModelTime, type ModelTimeOptions } from "./model-time.ts";

/** First byte of the operation that asks for a readmission. */
const ADMIT = 2;
const ACCEPTED = Uint8Array.of(0);
/**
 * Where clients are evicted, no higher timestamp executes. The real limit is higher only after timestamps
 * that no plan has.
 */
const TIMESTAMP_MAX = 2 ** 48 - 1 - 2 ** 44 + 2 ** 20;

/** A request that the model executed. */
export interface ModelAnswer {
  readonly digest: Digest;
  /** How many requests were executed before it. */
  readonly position: number;
  readonly seq: number;
  readonly entry: number;
  readonly operations: readonly Uint8Array[];
  readonly results: readonly Uint8Array[];
  /** For each operation, how many operations ran before it. */
  readonly places: readonly number[];
}

export interface SequentialModelOptions {
  readonly n: number;
  readonly faulty: ReadonlySet<ReplicaId>;
  readonly partitioned: () => boolean;
  /** Whether a client really made this request. */
  readonly isGenuine: (request: Request) => boolean;
  readonly isRequested: (reassignment: { client: Digest; coordinator: ReplicaId; nonce: number }) => boolean;
  /** The readmissions of subsystems; none if absent. */
  readonly members?: Memberships;
  /** Whether the approval's key has really signed the replacement with this digest; no key has if absent. */
  readonly isApproval?: (approval: Approval, replacement: Digest) => boolean;
  /** Clients beyond this number are evicted; none are if absent. */
  readonly clientsMax?: number | undefined;
  /** No request is a reading of a clock if absent. */
  readonly time?: ModelTimeOptions;
  /** Absent if the plan has no applications. */
  readonly work?: ObservedWork | undefined;
  /** Absent in a cluster that accepts no changes. */
  readonly epoch?: ModelEpoch | undefined;
  /** Gets the operations in the place of the model of the store. Replies are then not judged here. */
  readonly played?: PlayedService | undefined;
  /** Of the epoch; the oldest if absent. */
  readonly level?: Level;
  /** The model of the previous epoch, whose state this model takes over. */
  readonly previous?: SequentialModel | undefined;
}

/**
 * One machine that executes the one log, restated from DQBFT 3.2.6 and dqbft.md 4.4. S4: no request twice;
 * S6: none that its client did not sign; S11: replies of correct replicas are its answers.
 */
export class SequentialModel implements Observer {
  readonly store: ModelStore;
  readonly time: ModelTime;
  readonly #options: SequentialModelOptions;
  readonly clients: ModelClients = new ModelClients();
  readonly #answers: Map<string, ModelAnswer> = new Map();

  constructor(options: SequentialModelOptions) {
    const { previous, time = { hostKeys: [], readingsNeeded: 1, batchEpoch: 0 } } = options;
    this.#options = options;
    this.store = previous?.store ?? new ModelStore(options.played);
    this.time = previous?.time ?? new ModelTime(this.store, time);
    if (rulesOf(options.level).oneTree) this.store.useSortedTree(previous !== undefined);
    if (previous === undefined) return;
    this.clients = previous.clients;
    this.#answers = previous.#answers;
    this.time.enterEpoch(time);
  }

  get executed(): number {
    return this.#answers.size;
  }

  answer(client: Digest, timestamp: number): ModelAnswer | undefined {
    return this.#answers.get(`${timestamp} ${client}`);
  }

  /** Executes the next entry. `replica` is the first one that has executed it. */
  grow(entry: LogEntry, replica: ReplicaId = 0): void {
    const { epoch, clientsMax } = this.#options;
    if (epoch?.hasEnded === true)
      return void epoch.skip(entry.type === "assign" ? [] : requestsOf(entry.value, digestOf));
    if (entry.type === "assign") this.#assign(entry);
    else this.#batch({ ...entry, seq: entry.seq + (epoch?.slotsBefore ?? 0) }, replica);
    if (clientsMax !== undefined) this.clients.evict(clientsMax);
  }

  #batch(batch: LogEntry & { type: "batch" }, replica: ReplicaId): void {
    const { epoch, work } = this.#options;
    const requests = requestsOf(batch.value, digestOf);
    const withReading = batch.reading === undefined ? requests : [...requests, batch.reading];
    this.time.beginEntry(withReading, work?.ofEntry(replica, batch));
    for (const [index, request] of requests.entries()) {
      this.#request(batch, request);
      if (epoch?.hasEnded === true) return epoch.cut(requests.slice(index + 1));
    }
    this.#endAll(batch, this.time.endEntry(replica));
  }

  replied(replica: ReplicaId, reply: Reply): void {
    if (this.#options.played !== undefined) return;
    if (this.#options.faulty.has(replica) || reply.type === "refusal") return;
    const { client, timestamp, seq, entry, results } = reply;
    const answer = this.answer(client, timestamp);
    const who = (): string => `replica ${replica}'s reply to request ${timestamp} of a client`;
    const oracle = this.#options.epoch?.hasEnded === true ? "E1 one end" : "S11 reply";
    demand(answer !== undefined, oracle, () => `${who()}: that request has not executed`);
    demand(
      answer.seq === seq && answer.entry === entry,
      "S11 reply",
      () => `${who()} names slot ${seq}.${entry}, and it executed in ${answer.seq}.${answer.entry}`,
    );
    demand(
      sameResults(results, answer.results),
      "S11 reply",
      () => `${who()} has other results than one machine would give`,
    );
  }

  #isRemoved(key: Digest): boolean {
    return this.#options.epoch?.removed.has(key) === true;
  }

  #isInRange(client: Digest, timestamp: number): boolean {
    return (
      this.#options.clientsMax === undefined ||
      (timestamp > this.clients.floorOf(client) && timestamp <= TIMESTAMP_MAX)
    );
  }

  #assign(entry: LogEntry & { type: "assign" }): void {
    const client = this.clients.get(entry.client);
    demand(
      !entry.valid || this.#options.isRequested(entry),
      "S6 client signature",
      () =>
        `a client moves to coordinator ${entry.coordinator} (nonce ${entry.nonce}) and never asked for that`,
    );
    if (!entry.valid || entry.coordinator >= this.#options.n || entry.nonce <= client.nonce) return;
    if (!this.#isInRange(entry.client, entry.nonce) || this.#isRemoved(identityOf(entry.client))) return;
    this.clients.update(entry.client, { nonce: entry.nonce, coordinator: entry.coordinator });
  }

  #request(batch: LogEntry & { type: "batch" }, request: Request): void {
    if (request.valid !== true) return;
    if (this.time.isReading(request)) {
      this.#demandGenuine(batch, request);
      return this.time.read(request, this.#options.faulty);
    }
    const { members, epoch } = this.#options;
    if (epoch?.takeReady(request, batch.seq) === true) return;
    const client = this.clients.get(request.client);
    const last = Math.max(client.last, this.time.lastDeferred(request.client));
    if (request.timestamp <= last || !this.#isInRange(request.client, request.timestamp)) return;
    const host = members?.hostOf(request.client) ?? null;
    const readmission = host === null ? null : readReadmission(request, this.#options);
    // Any coordinator may propose a readmission.
    if (readmission === null && !this.#isInTurn(batch, request, last)) return;
    this.#demandGenuine(batch, request);
    if (epoch?.takeChange(request) === true)
      return this.#end(batch, { request, results: [ACCEPTED], places: [] });
    if (host === null || readmission === null) return this.#endAll(batch, this.time.run(request));
    this.#end(batch, { request, results: [this.#admit(host, readmission, request, batch.seq)], places: [] });
  }

  /**
   * Whether the request's key is admitted, its predecessor is used up, and its client's coordinator has
   * proposed the request.
   */
  #isInTurn(
    batch: LogEntry & { type: "batch" },
    { client, identity, predecessor }: Request,
    last: number,
  ): boolean {
    if (this.#isRemoved(identity) || predecessor > Math.max(last, this.clients.floorOf(client))) return false;
    return !this.#options.partitioned() || this.#coordinatorOf(client) === batch.coordinator;
  }

  #admit(host: ReplicaId, readmission: ReadmissionRequest, { client }: Request, seq: number): Uint8Array {
    const { members, epoch } = this.#options;
    if (members?.execute(host, readmission, seq) !== true) return MALFORMED;
    epoch?.onReadmitted(client);
    return ACCEPTED;
  }

  #demandGenuine({ seq, entry }: LogEntry & { type: "batch" }, request: Request): void {
    demand(
      this.#options.isGenuine(request),
      "S6 client signature",
      () => `slot ${seq}.${entry} executes request ${request.timestamp} that its client never signed`,
    );
  }

  #endAll(batch: LogEntry & { type: "batch" }, runs: readonly ModelRun[]): void {
    for (const run of runs) this.#end(batch, run);
  }

  /** Records a request whose last operation has run in this entry. */
  #end({ seq, entry }: LogEntry & { type: "batch" }, run: ModelRun): void {
    const { request, results, places } = run;
    const { client, timestamp, operations, digest } = request;
    this.clients.update(client, { last: timestamp });
    const position = this.#answers.size;
    this.#answers.set(`${timestamp} ${client}`, {
      digest,
      position,
      seq,
      entry,
      operations,
      results,
      places,
    });
  }

  /**
   * An assignment to a position that no longer exists counts as none. The two bytes before the last one
   * choose the default coordinator.
   */
  #coordinatorOf(key: Digest): ReplicaId {
    const { n } = this.#options;
    const assigned = this.clients.get(key).coordinator ?? n;
    return assigned < n
      ? assigned
      : (key.charCodeAt(key.length - 3) * 256 + key.charCodeAt(key.length - 2)) % n;
  }
}

/**
 * A readmission, read by hand: whose, of which epoch before and which now (hybster.md 10.1). Null if it is
 * another request.
 */
function readReadmission(
  request: Request,
  { members, isApproval }: SequentialModelOptions,
): ReadmissionRequest | null {
  const [operation] = request.operations;
  const readmission = readmissionOf(request);
  if (readmission === null || operation?.[0] !== ADMIT) return null;
  const at = viewOf(operation);
  const valid = readmission.valid === true;
  const { approved, subsystem } = readmission;
  const predecessor = u48(at, 3);
  const approvers = approved?.approvals.flatMap((approval) => {
    const replacement = { hostKey: request.client, predecessor, subsystem, evidence: approved.evidence };
    const digest = digestOfReplacement(replacement, digestOf);
    return digest === approved.digest && isApproval?.(approval, digest) === true ? [approval.key] : [];
  });
  const read = { replica: at.getUint16(1, true), predecessor, epoch: u48(at, 9), valid, approvers };
  return members?.recognizes(read) === true ? read : null;
}

/** Whether two lists of results are the same bytes. */
export function sameResults(a: readonly Uint8Array[], b: readonly Uint8Array[]): boolean {
  return (
    a.length === b.length && a.every((result, i) => Buffer.compare(result, b[i] ?? new Uint8Array(0)) === 0)
  );
}
