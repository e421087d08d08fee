import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { type ClusterDescription, withGenesis } from "../cluster-description.ts";
import { EpochChain } from "./epoch-chain.ts";
import { extendFrom, fetchPageWithTimeout, type PageSource } from "./epoch-follower.ts";
import { toBase64 } from "./epoch-page.ts";
import { HandoverError } from "./errors.ts";
import type { Lineage } from "./lineage.ts";
import { vouchersOf } from "./vouching.ts";

/** Caches the encoded lineage of each epoch, which all replies of that epoch share. */
const lineages = new WeakMap<ClusterDescription, Lineage | undefined>();

/**
 * Returns the handovers that lead from the chain's first epoch to the current keys for replies, or undefined
 * if those keys have never changed. Handovers after the last change of keys are left out, because each has
 * kilobytes for every member.
 */
export function lineageOf(chain: EpochChain): Lineage | undefined {
  const { current, handovers } = chain;
  if (handovers.length === 0) return undefined;
  if (lineages.has(current)) return lineages.get(current);
  const needed = handovers.slice(0, Math.max(0, epochOfKeys(current) - (chain.epoch - handovers.length)));
  lineages.set(current, encodeLineage(chain, needed));
  return lineages.get(current);
}

/** The lineage with these handovers of the chain, by default all; undefined if there are none. */
export function encodeLineage(
  chain: EpochChain,
  handovers: readonly Uint8Array[] = chain.handovers,
): Lineage | undefined {
  if (handovers.length === 0) return undefined;
  return {
    ...(chain.identity && { identity: toBase64(chain.identity) }),
    handovers: handovers.map(toBase64),
  };
}

/**
 * Returns the epoch in which the current keys for replies came into force, or else the oldest epoch that the
 * description knows.
 */
function epochOfKeys(cluster: ClusterDescription): number {
  const vouchers = vouchersOf(cluster);
  const keys = JSON.stringify(cluster.replyScheme);
  const other = vouchers.findLast(({ replyScheme }) => JSON.stringify(replyScheme) !== keys);
  return other === undefined ? (vouchers[0]?.epoch ?? 0) : other.epoch + 1;
}

/**
 * Fetches the handovers from the genesis on, for a client that began in a later epoch. Asks all machines, and
 * takes the first valid chain. Returns undefined if the keys have never changed, or if the description lacks
 * the keys of epoch 0. Rejects if no machine has a valid chain.
 */
export async function fetchLineage(
  cluster: ClusterDescription,
  sources: readonly PageSource[],
  signal: AbortSignal,
): Promise<Lineage | undefined> {
  const [first] = vouchersOf(cluster);
  if (first?.epoch !== 0 || epochOfKeys(cluster) === 0) return undefined;
  const { faults, replyScheme, checkpointScheme } = first;
  const origin = { ...cluster, faults, replyScheme, checkpointScheme, earlier: [] };
  const attempts = sources.map((source) => ({ source, abort: new AbortController() }));
  const end = (): void => {
    for (const { abort } of attempts) abort.abort();
  };
  signal.throwIfAborted();
  signal.addEventListener("abort", end, { once: true });
  try {
    return lineageOf(
      await Promise.any(attempts.map(({ source, abort }) => fetchChain(cluster, origin, { source, abort }))),
    );
  } finally {
    signal.removeEventListener("abort", end);
    end();
  }
}

/**
 * Fetches and verifies one machine's handovers from epoch 0 on. `origin` has the keys of epoch 0. The chain
 * must reach the epoch of `trusted`.
 */
async function fetchChain(
  trusted: ClusterDescription,
  origin: ClusterDescription,
  { source, abort }: { readonly source: PageSource; readonly abort: AbortController },
): Promise<EpochChain> {
  const page = await fetchPageWithTimeout(source, 0, abort);
  if (digestOf(page.identity) !== origin.cluster) throw new HandoverError("the machine has another genesis");
  const chain = new EpochChain(withGenesis(origin, decodeJson(page.identity)), trusted);
  await extendFrom(chain, source, { abort, first: page });
  if (chain.epoch < (trusted.epoch ?? 0)) throw new HandoverError("the machine lacks handovers");
  return chain;
}
