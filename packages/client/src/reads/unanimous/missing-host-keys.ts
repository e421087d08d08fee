import { VOUCHING_MEMBERS_MAX } from "@destiny/core/wire/clients/unanimous-reads";
import { decodeHandover } from "@destiny/core/wire/members/handover";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Timing } from "@destiny/system/time/running-time";
import type { ClusterDescription } from "../../cluster-description.ts";
import { readNextDescription } from "../../epochs/epoch-chain.ts";
import { fetchPageWithTimeout, type PageSource } from "../../epochs/epoch-follower.ts";
import type { LinkSource } from "../../links/link-pool.ts";

/** The members are asked again after this time if too few have agreed. */
const RETRY_MILLIS = 10_000;
/** Descriptions of lower feature levels have no host keys. */
const HOST_KEYS_LEVEL = 6;

/** Whether a version before 0.6.0 may have saved this description, and so dropped its `hostKeys`. */
export function mayLackHostKeys(cluster: ClusterDescription): boolean {
  const { hostKeys, epoch = 0, faults, featureLevel = 1 } = cluster;
  return (
    hostKeys === undefined && epoch > 0 && featureLevel >= HOST_KEYS_LEVEL && faults.n <= VOUCHING_MEMBERS_MAX
  );
}

/**
 * Fetches the host keys that a `client.json` lacks, from the handover that began its epoch. Retired keys could
 * sign another such handover, so the host keys count when f + 1 present members send the same.
 */
export class MissingHostKeys {
  readonly #links: Pick<LinkSource, "memberSources">;
  readonly #timing: Pick<Timing, "runningMillis">;
  readonly #fetches: AbortController[] = [];
  #fetchAt = 0;
  #keys: readonly string[] | undefined;

  constructor(links: Pick<LinkSource, "memberSources">, timing: Pick<Timing, "runningMillis">) {
    this.#links = links;
    this.#timing = timing;
  }

  /** The keys if they have arrived. Otherwise begins to fetch them. */
  of(cluster: ClusterDescription): readonly string[] | undefined {
    const now = this.#timing.runningMillis();
    if (now < this.#fetchAt || !mayLackHostKeys(cluster)) return this.#keys;
    this.reset();
    this.#fetchAt = now + RETRY_MILLIS;
    const answers: string[] = [];
    // A member that cannot be reached or sends no handover does not count.
    for (const source of this.#links.memberSources?.() ?? [])
      this.#ask(source, cluster, answers).catch(() => undefined);
    return undefined;
  }

  /** Ends the fetches and forgets the keys. Called at the end of an epoch and of the client. */
  reset(): void {
    for (const abort of this.#fetches.splice(0)) abort.abort();
    this.#fetchAt = 0;
    this.#keys = undefined;
  }

  async #ask(
    source: PageSource,
    { epoch = 0, faults }: ClusterDescription,
    answers: string[],
  ): Promise<void> {
    const abort = new AbortController();
    this.#fetches.push(abort);
    const [handover] = (await fetchPageWithTimeout(source, epoch - 1, abort)).handovers;
    if (handover === undefined || abort.signal.aborted) return;
    const { hostKeys } = readNextDescription(decodeHandover(handover, digestOf));
    const answer = hostKeys?.join() ?? "";
    answers.push(answer);
    if (answers.filter((each) => each === answer).length < faults.oneCorrect) return;

    this.reset();
    this.#fetchAt = Number.POSITIVE_INFINITY;
    this.#keys = hostKeys;
  }
}
