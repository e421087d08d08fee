import { errorText } from "@destiny/core/kernel/thrown";
import { STORE_LIMITS } from "@destiny/core/key-value/limits";
import { grpcErrorOf, Status } from "../errors.ts";
import type { EtcdStore } from "../etcd-store.ts";
import { KvService } from "../kv-service.ts";
import { LeaseService, requestAbout } from "../lease-service.ts";
import type { Int64 } from "../messages.ts";
import type { EtcdSource, SourceEntry } from "./etcd-source.ts";
import { ImportTarget } from "./import-target.ts";
import { copyError, putRequestOf, SourceSurvey } from "./source-survey.ts";

/** The requests that are under way together. */
const GROUP = { keysMax: 256, bytesMax: 2_097_152 };
const TTL_SECONDS_MAX = STORE_LIMITS.ttlMillisMax / 1_000;
const AGAIN = "run the command again with --replace";

/** What the store holds after an import. */
export interface ImportReport {
  readonly keys: number;
  readonly leases: number;
  /** The keys that are left out, because their leases ended during the import. */
  readonly expired: number;
  /** The store's etcd revision afterwards. */
  readonly revision: number;
  /** The keys that the store had before. */
  readonly deleted: number;
  /** The leases that were longer in etcd than the store allows. */
  readonly shortenedLeases: number;
}

interface ImportOptions {
  readonly replaces: boolean;
  /** Whether leases above the store's limit are shortened. Otherwise they stop the import. */
  readonly shortensLeases?: boolean | undefined;
  /** The storage share of the importing client, if it has one. */
  readonly shareBytes?: number | undefined;
  readonly signal: AbortSignal;
}

/** Copies the keys of one revision of etcd, with their leases, into the store (packages/gateway/README.md#import). */
export class EtcdImport {
  readonly #source: EtcdSource;
  readonly #target: ImportTarget;
  readonly #options: ImportOptions;
  readonly #kv: KvService;
  readonly #leases: LeaseService;
  /** Whether each lease was alive in etcd, by its id. */
  readonly #grants = new Map<string, Promise<boolean>>();
  #shortenedLeases = 0;

  constructor(source: EtcdSource, target: ImportTarget, options: ImportOptions) {
    this.#source = source;
    this.#target = target;
    this.#options = options;
    this.#kv = new KvService(target.store);
    this.#leases = new LeaseService(target.store);
  }

  /** The message of a rejection says in which state the store is. */
  async run(): Promise<ImportReport> {
    const target = this.#target;
    let state = `Nothing was changed${target.wasClosed ? ", and an earlier import is still unfinished" : ""}`;
    try {
      const survey = await this.#check();
      state = `The import is unfinished, and the store serves no calls until you ${AGAIN}`;
      await target.begin(survey.revision);
      const deleted = this.#options.replaces ? await target.deleteKeys() : 0;
      await this.#copyAll(survey.revision);
      const newest = await survey.checkUnchanged(this.#source);
      const counts = await this.#count(survey);
      state = `All keys are copied, but the end of the import is not confirmed: if the store refuses calls, ${AGAIN}`;
      return {
        ...counts,
        revision: await target.end(newest),
        deleted,
        shortenedLeases: this.#shortenedLeases,
      };
    } catch (cause) {
      const why = errorText(this.#options.signal.reason ?? cause).replace(/\.$/, "");
      throw new Error(`${why}. ${state}.`, { cause });
    }
  }

  async #check(): Promise<SourceSurvey> {
    const { revision, clusterId } = await this.#source.head();
    if (clusterId === `${this.#target.store.id}`)
      throw new Error("the URL leads to a gateway of this same store: give the URL of etcd");
    await this.#checkEmpty();
    const survey = await SourceSurvey.take(this.#source, revision);
    await this.#target.checkRoom(survey, this.#options.shareBytes);
    await this.#forLeases(survey, (id) => Promise.all([this.#checkTtl(id), this.#target.checkLease(id)]));
    await survey.checkUnchanged(this.#source);
    // The store has served its clients during the survey, which can take minutes.
    await this.#checkEmpty();
    this.#options.signal.throwIfAborted();
    return survey;
  }

  async #checkTtl(id: Int64): Promise<void> {
    const seconds = (await this.#source.grantedTtl(id)).toNumber();
    if (seconds <= TTL_SECONDS_MAX || this.#options.shortensLeases) return;
    throw new Error(
      `the lease ${id} lasts ${seconds} seconds, and the store would delete its keys after 365 days: ` +
        "detach them from that lease, or add --accept long-leases and renew such leases in that time",
    );
  }

  async #checkEmpty(): Promise<void> {
    if (this.#options.replaces) return;
    const keys = await this.#target.countKeys();
    if (keys > 0) throw new Error(`the store is not empty: to delete all its keys (${keys}), ${AGAIN}`);
  }

  async #forLeases({ leases }: SourceSurvey, use: (id: Int64) => Promise<unknown>): Promise<void> {
    for (const left = [...leases.values()]; left.length > 0;) {
      this.#options.signal.throwIfAborted();
      await Promise.all(left.splice(-GROUP.keysMax).map(({ id }) => use(id)));
    }
  }

  async #copyAll(revision: number): Promise<void> {
    const group: SourceEntry[] = [];
    const copyGroup = (): Promise<unknown> => Promise.all(group.splice(0).map((entry) => this.#copy(entry)));
    let bytes = 0;
    for await (const entry of this.#source.entries(revision)) {
      this.#options.signal.throwIfAborted();
      bytes = (group.length === 0 ? 0 : bytes) + entry.value.length;
      if (group.push(entry) >= GROUP.keysMax || bytes >= GROUP.bytesMax) await copyGroup();
    }
    await copyGroup();
  }

  async #copy(entry: SourceEntry): Promise<void> {
    const id = entry.lease.toString();
    if (id !== "0" && !this.#grants.has(id)) this.#grants.set(id, this.#grant(entry.lease));
    try {
      if ((await this.#grants.get(id)) ?? true) await findsLease(this.#kv.put(putRequestOf(entry)));
    } catch (cause) {
      throw copyError(entry.key, cause);
    }
  }

  async #grant(id: Int64): Promise<boolean> {
    const seconds = (await this.#source.grantedTtl(id)).toNumber();
    if (seconds <= 0) return false;
    this.#shortenedLeases += Number(seconds > TTL_SECONDS_MAX);
    const ttl = { toNumber: () => Math.min(seconds, TTL_SECONDS_MAX) };
    await this.#leases.grant({ id, ttl }).catch(async (error: unknown) => {
      if (grpcErrorOf(error)?.status !== Status.FailedPrecondition) throw error;
      // An earlier import has left this lease, with less time.
      await findsLease(this.#leases.revoke({ id, keys: false }));
      await this.#leases.grant({ id, ttl });
    });
    return true;
  }

  /** Renews the leases, and counts in the store: a short lease may have ended after its keys were copied. */
  async #count(survey: SourceSurvey): Promise<Pick<ImportReport, "keys" | "leases" | "expired">> {
    let leases = 0;
    await this.#forLeases(survey, async (id) => {
      if (!(await this.#grants.get(`${id}`))) return;
      if (await findsLease(this.#target.store.ask(requestAbout(id, "keepAlive"), "lease"))) leases += 1;
    });
    const keys = Math.min(survey.keys, await this.#target.countKeys());
    if (keys < survey.keysWithoutLease) throw new Error("a client of the store has deleted imported keys");
    return { keys, leases, expired: survey.keys - keys };
  }
}

/** Ends an unfinished import, and leaves the store empty. Resolves with the number of deleted keys. */
export async function abandonImport(store: EtcdStore): Promise<number> {
  const target = await ImportTarget.open(store);
  if (!target.wasClosed) throw new Error("no import has closed the store. Nothing was changed.");
  await target.begin(0);
  const deleted = await target.deleteKeys();
  await target.end(0);
  return deleted;
}

function findsLease(answer: Promise<unknown>): Promise<boolean> {
  return answer.then(
    () => true,
    (error: unknown) => grpcErrorOf(error)?.status !== Status.NotFound && Promise.reject(error),
  );
}
