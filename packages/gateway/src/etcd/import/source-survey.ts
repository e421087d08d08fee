import { errorText } from "@destiny/core/kernel/thrown";
import { LEASE_LIMITS } from "@destiny/core/key-value/limits";
import { HEAD_BYTES } from "@destiny/core/state-tree/level-9/page-bytes";
import type { Int64, PutRequest } from "../messages.ts";
import { putOf } from "../store-steps.ts";
import type { EtcdSource, SourceEntry } from "./etcd-source.ts";

const SHOWN_KEY_BYTES = 200;
/** The record of a key's revisions has at least this size, beside the key. */
const INDEX_ENTRY_BYTES = 37;

/** What one revision of etcd holds. */
export class SourceSurvey {
  readonly revision: number;
  readonly leases: Map<string, { readonly id: Int64; keys: number; keyBytes: number }> = new Map();
  keys = 0;
  keysWithoutLease = 0;
  /** What the keys will take of their owner's storage share. */
  ownedBytes = 0;
  /** The least that the keys will take of the quota. */
  storedBytes = 0;

  private constructor(revision: number) {
    this.revision = revision;
  }

  /** Reads all entries. Rejects at the first one that the store would refuse. */
  static async take(source: EtcdSource, revision: number): Promise<SourceSurvey> {
    const survey = new SourceSurvey(revision);
    for await (const entry of source.entries(revision)) {
      try {
        survey.#add(entry);
      } catch (cause) {
        throw copyError(entry.key, cause);
      }
    }
    return survey;
  }

  /**
   * Rejects if a client has written since the survey, and otherwise resolves with etcd's newest revision. The
   * leases of stopped clients run out, so a higher revision alone does not show a writer.
   */
  async checkUnchanged(source: EtcdSource): Promise<number> {
    const { revision } = await source.head();
    if (revision === this.revision) return revision;
    const advice = "in etcd during the import: stop etcd's clients";
    const counts = new Map<string, number>();
    for await (const { key, lease, modRevision } of source.entries(revision)) {
      if (modRevision.toNumber() > this.revision) throw new Error(`${nameOf(key)} was written ${advice}`);
      counts.set(`${lease}`, (counts.get(`${lease}`) ?? 0) + 1);
    }
    let hasLost = (counts.get("0") ?? 0) < this.keysWithoutLease;
    for (const [name, { id, keys }] of this.leases)
      hasLost ||= counts.get(name) !== keys && (await source.grantedTtl(id)).toNumber() > 0;
    if (hasLost) throw new Error(`keys were deleted ${advice}`);
    return revision;
  }

  #add(entry: SourceEntry): void {
    const { key } = putOf(putRequestOf(entry));
    const { value, lease: id } = entry;
    const bytes = HEAD_BYTES + 1 + key.length + value.length;
    this.keys += 1;
    this.ownedBytes += bytes;
    this.storedBytes += bytes + INDEX_ENTRY_BYTES + key.length;
    if (id.toNumber() === 0) this.keysWithoutLease += 1;
    else this.#attach(id, key.length);
  }

  #attach(id: Int64, keyBytes: number): void {
    const { keysMax, keyBytesMax, perClientMax } = LEASE_LIMITS;
    const lease = this.leases.get(`${id}`) ?? { id, keys: 0, keyBytes: 0 };
    this.leases.set(`${id}`, lease);
    lease.keys += 1;
    lease.keyBytes += keyBytes;
    this.storedBytes += keyBytes;
    if (lease.keys > keysMax || lease.keyBytes > keyBytesMax)
      throw new Error(`a lease may have ${keysMax} keys, of ${keyBytesMax} bytes together`);
    if (this.leases.size > perClientMax) throw new Error(`a client may have ${perClientMax} leases`);
  }
}

/** The put that copies an entry. */
export function putRequestOf({ key, value, lease }: SourceEntry): PutRequest {
  return { key, value, lease, prevKv: false, ignoreValue: false, ignoreLease: false };
}

/** The error that names a key which cannot be copied. */
export function copyError(key: Uint8Array, cause: unknown): Error {
  return new Error(`cannot copy ${nameOf(key)}: ${errorText(cause)}`, { cause });
}

function nameOf(key: Uint8Array): string {
  return `the key ${JSON.stringify(Buffer.from(key).toString("utf8", 0, SHOWN_KEY_BYTES))}`;
}
