import { lookup, Resolver } from "node:dns/promises";
import { open } from "node:fs/promises";
import { isIP } from "node:net";
import { join } from "node:path";
import { Countdown } from "@destiny/system/time/running-time";

/** Time to wait for the system resolver before falling back to cached addresses or a direct lookup. */
const PATIENCE_MILLIS = 500;
/** Timeout of one DNS query. Each name server is tried twice. */
const QUERY_MILLIS = 1_000;
const ADDRESSES_MAX = 16;

/** Resolves a host name to at least one address, or rejects. */
export type Lookup = (host: string) => Promise<readonly string[]>;

/** The two resolvers that a {@link NameLookup} uses, and the time to wait for the first one. */
export interface Resolvers {
  /** The operating system's resolver. */
  readonly system: Lookup;
  /**
   * A lookup that avoids `getaddrinfo`, where a few names with unresponsive servers can block the thread pool
   * for all other names.
   */
  readonly direct: Lookup;
  readonly patienceMillis: number;
}

/**
 * Resolves host names so that one unresponsive name server does not delay other names. At most one system
 * lookup per name is in flight. If that lookup is slow, the last known addresses are used, or else the hosts
 * file and the name servers are queried directly.
 */
export class NameLookup {
  readonly #resolvers: Resolvers;
  readonly #runningLookups = new Map<string, Promise<readonly string[]>>();
  readonly #lastAddresses = new Map<string, readonly string[]>();

  constructor(resolvers: Resolvers) {
    this.#resolvers = resolvers;
  }

  async find(host: string): Promise<readonly string[]> {
    const system = this.#askSystem(host);
    const patience = new Promise<null>((resolve) => {
      const late = new Countdown(this.#resolvers.patienceMillis, () => resolve(null));
      const settled = (): void => late.stop();
      system.then(settled, settled);
    });
    // If the lookup fails, use the last known addresses: a name server outage must not keep a link down.
    const answer = await Promise.race([system, patience]).catch((error: unknown) => {
      if (this.#lastAddresses.has(host)) return null;
      throw error;
    });
    return answer ?? this.#lastAddresses.get(host) ?? this.#askDirectly(host, system);
  }

  #askSystem(host: string): Promise<readonly string[]> {
    const asked = this.#runningLookups.get(host);
    if (asked !== undefined) return asked;
    const answer = this.#resolvers.system(host).then((addresses) => this.#remember(host, addresses));
    this.#runningLookups.set(host, answer);
    const answered = (): void => void this.#runningLookups.delete(host);
    answer.then(answered, answered);
    return answer;
  }

  async #askDirectly(host: string, system: Promise<readonly string[]>): Promise<readonly string[]> {
    const direct = this.#resolvers.direct(host).then((addresses) => this.#remember(host, addresses));
    try {
      return await Promise.any([system, direct]);
    } catch {
      return system; // The error of the system resolver is the most informative.
    }
  }

  #remember(host: string, addresses: readonly string[]): readonly string[] {
    if (addresses.length === 0) throw new Error(`${host} has no address`);
    const few = addresses.slice(0, ADDRESSES_MAX);
    this.#lastAddresses.set(host, few);
    return few;
  }
}

async function textOf(path: string): Promise<string> {
  await using file = await open(path);
  return await file.readFile("utf8");
}

const processLookup = new NameLookup({
  system: async (host) => (await lookup(host, { all: true })).map(({ address }) => address),
  direct: async (host) => {
    const written = addressesInHosts(await textOf(readHostsFile()).catch(() => ""), host);
    return written.length > 0 ? written : askNameServers(host);
  },
  patienceMillis: PATIENCE_MILLIS,
});

/** Resolves a DNS name, with one cache for the whole process. An IP address is returned unchanged. */
export async function findAddresses(host: string): Promise<readonly string[]> {
  return isIP(host) === 0 ? processLookup.find(host) : [host];
}

/** Returns the addresses that the text of a hosts file lists for a name. */
export function addressesInHosts(text: string, host: string): string[] {
  const wanted = host.toLowerCase();
  const lines = text.split(/\r?\n/).map((line) => line.replace(/#.*/, "").trim().toLowerCase().split(/\s+/));
  return lines.flatMap(([address = "", ...hosts]) => {
    return isIP(address) !== 0 && hosts.includes(wanted) ? [address] : [];
  });
}

function readHostsFile(): string {
  if (process.platform !== "win32") return "/etc/hosts";
  return join(process.env["SystemRoot"] ?? "C:\\Windows", "System32", "drivers", "etc", "hosts");
}

async function askNameServers(host: string): Promise<string[]> {
  const resolver = new Resolver({ timeout: QUERY_MILLIS, tries: 2 });
  const answers = await Promise.allSettled([resolver.resolve6(host), resolver.resolve4(host)]);
  return answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []));
}
