import { errorText } from "@destiny/core/kernel/thrown";
import { intervalOfPrefix, NO_BYTES } from "@destiny/core/service/key-value/bytes";
import { grpcErrorOf, Status } from "../errors.ts";
import type { EtcdStore } from "../etcd-store.ts";
import { KvService } from "../kv-service.ts";
import { LeaseService } from "../lease-service.ts";
import type { Int64 } from "../messages.ts";
import type { EtcdSource, SourceEntry } from "./etcd-source.ts";

/** The puts that are under way together. */
const GROUP = { keysMax: 256, bytesMax: 2_097_152 };
const SHOWN_KEY_BYTES = 200;
const AGAIN = "run the command again with --replace";

export interface ImportReport {
  keys: number;
  leases: number;
  /** The keys that are left out, because their leases ended during the import. */
  expired: number;
  /** The store's etcd revision afterwards. */
  revision: number;
}

/** Copies the keys of one revision of etcd, with their leases, into the store (docs/adr/etcd-api.md). */
export class EtcdImport {
  readonly #source: EtcdSource;
  readonly #store: EtcdStore;
  readonly #kv: KvService;
  readonly #leases: LeaseService;
  /** Whether each lease was alive in etcd, by its id. */
  readonly #grants = new Map<string, Promise<boolean>>();
  readonly #report: ImportReport = { keys: 0, leases: 0, expired: 0, revision: 0 };
  #keysWithoutLease = 0;

  constructor(source: EtcdSource, store: EtcdStore) {
    this.#source = source;
    this.#store = store;
    this.#kv = new KvService(store);
    this.#leases = new LeaseService(store);
  }

  /** Rejects if the store has keys and `replaces` is false, and if a client of etcd writes meanwhile. */
  async run(replaces: boolean): Promise<ImportReport> {
    const revision = await this.#source.revision();
    const keys = intervalOfPrefix(NO_BYTES);
    const { count } = await this.#store.runAlone({
      type: "range",
      keys,
      revision: 0,
      take: 0,
      withValues: false,
    });
    if (count > 0 && !replaces)
      throw new Error(`the store is not empty: to delete all its keys (${count}), ${AGAIN}`);
    await this.#skipPast(revision);
    if (count > 0) await this.#store.runAlone({ type: "delete", keys, withPrevious: false });
    await this.#copyAll(revision);
    const newest = await this.#source.revision();
    if (newest > revision) await this.#checkOnlyExpiries(revision, newest);
    // This also compacts the revisions at which only some keys were copied.
    return { ...this.#report, revision: await this.#skipPast(newest) };
  }

  async #skipPast(revision: number): Promise<number> {
    return (await this.#store.ask({ type: "skip", revision }, "done")).revision;
  }

  async #copyAll(revision: number): Promise<void> {
    const group: SourceEntry[] = [];
    const copyGroup = (): Promise<unknown> => Promise.all(group.splice(0).map((entry) => this.#copy(entry)));
    let bytes = 0;
    for await (const entry of this.#source.entries(revision)) {
      bytes = (group.length === 0 ? 0 : bytes) + entry.value.length;
      if (group.push(entry) >= GROUP.keysMax || bytes >= GROUP.bytesMax) await copyGroup();
    }
    await copyGroup();
  }

  async #copy({ key, value, lease }: SourceEntry): Promise<void> {
    const id = lease.toString();
    if (id === "0") this.#keysWithoutLease += 1;
    else if (!this.#grants.has(id)) this.#grants.set(id, this.#grant(lease));
    try {
      const isAlive = (await this.#grants.get(id)) ?? true;
      if (isAlive)
        await this.#kv.put({ key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false });
      this.#report[isAlive ? "keys" : "expired"] += 1;
    } catch (cause) {
      if (grpcErrorOf(cause)?.status !== Status.NotFound)
        throw new Error(`cannot copy ${nameOf(key)}: ${errorText(cause)}`, { cause });
      this.#report.expired += 1;
    }
  }

  async #grant(id: Int64): Promise<boolean> {
    const ttl = await this.#source.grantedTtl(id);
    if (ttl.toNumber() <= 0) return false;
    await this.#leases.grant({ id, ttl }).catch(async (error: unknown) => {
      if (grpcErrorOf(error)?.status !== Status.FailedPrecondition) throw error;
      // An earlier import has left this lease, with less time.
      await this.#leases.revoke({ id, keys: false });
      await this.#leases.grant({ id, ttl });
    });
    this.#report.leases += 1;
    return true;
  }

  /** The leases of stopped clients run out, so a higher revision alone does not show a writer. */
  async #checkOnlyExpiries(copied: number, newest: number): Promise<void> {
    const advice = `in etcd during the import: stop etcd's clients, and ${AGAIN}`;
    let keysWithoutLease = 0;
    for await (const { key, lease, modRevision } of this.#source.entries(newest, true)) {
      if (modRevision.toNumber() > copied) throw new Error(`${nameOf(key)} was written ${advice}`);
      keysWithoutLease += Number(lease.toNumber() === 0);
    }
    if (keysWithoutLease < this.#keysWithoutLease) throw new Error(`keys were deleted ${advice}`);
  }
}

function nameOf(key: Uint8Array): string {
  return `the key ${JSON.stringify(Buffer.from(key).toString("utf8", 0, SHOWN_KEY_BYTES))}`;
}
