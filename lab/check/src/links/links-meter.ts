import type { Message } from "@destiny/core/wire/peers/messages";
import { MESSAGES } from "@destiny/protocols/frames";
import { encodedSize } from "@destiny/simulator/network/encoded-size";
import type { Parcel } from "@destiny/simulator/network/network";
import type { LinkedCluster } from "./linked-cluster.ts";
import type { Burst, PutLoad } from "./put-load.ts";

/** What a cluster on limited links has done in a span of time. */
export interface LinksResult {
  /** Acknowledged puts per second. */
  readonly perS: number;
  /** The share of one link's rate that arrived as acknowledged values. */
  readonly ofLimit: number;
  /** Latencies in milliseconds; null without a put. */
  readonly p50: number | null;
  readonly p99: number | null;
  readonly longestSilenceMs: number;
  /** The bytes that replicas sent, over the n − 1 copies of each value that are necessary. */
  readonly copies: number;
  /** By replica: the bytes that it sent, as a share of the common rate. */
  readonly uplinks: readonly number[];
  /** Failed puts since the start. */
  readonly errors: Readonly<Record<string, number>>;
  /** The most views that one replica has entered since its start. */
  readonly viewChanges: number;
  /**
   * By replica, at the end: its number of clients, and the slots that others have executed and it has not.
   */
  readonly clientsAt: readonly number[];
  readonly behind: readonly number[];
  /**
   * By kind: the number and the kilobytes of the messages that were given to links, which drop duplicates.
   */
  readonly messages: Readonly<Record<string, readonly [number, number]>>;
  readonly burst?: Burst;
}

interface Scale {
  readonly valueBytes: number;
  /** The bytes per second of a link. */
  readonly rate: number;
}

type Totals = Map<string, readonly [count: number, bytes: number]>;

/** Measures a cluster under a load. */
export class LinksMeter {
  readonly #cluster: LinkedCluster;
  readonly #load: PutLoad;
  readonly #scale: Scale;
  readonly #totals: Totals = new Map();

  constructor(cluster: LinkedCluster, load: PutLoad, scale: Scale) {
    this.#cluster = cluster;
    this.#load = load;
    this.#scale = scale;
    cluster.world.network.watch((parcel) => {
      const kind = kindOf(parcel, cluster.n);
      const [count, bytes] = this.#totals.get(kind) ?? [0, 0];
      this.#totals.set(kind, [count + 1, bytes + encodedSize(parcel, parcel.content, cluster.n)]);
    });
  }

  /** Begins a span. The returned function gives the result up to the time of its call. */
  begin(): () => LinksResult {
    const { timing, n } = this.#cluster;
    const { valueBytes, rate } = this.#scale;
    const began = timing.runningMillis();
    const sentBefore = this.#sentBytes();
    const putsBefore = this.#load.puts.length;
    const totalsBefore = new Map(this.#totals);
    return () => {
      const seconds = (timing.runningMillis() - began) / 1_000;
      const puts = this.#load.puts.slice(putsBefore);
      const latencies = puts.map(({ took }) => Math.round(took)).sort((a, b) => a - b);
      const ends = [...puts.map(({ at }) => at), timing.runningMillis()];
      const sent = this.#sentBytes().map((bytes, self) => bytes - (sentBefore[self] ?? 0));
      return {
        perS: Math.round(puts.length / seconds),
        ofLimit: rounded((puts.length * valueBytes) / (rate * seconds)),
        p50: latencies[puts.length >> 1] ?? null,
        p99: latencies[Math.floor(puts.length * 0.99)] ?? null,
        longestSilenceMs: Math.round(
          ends.reduce((most, at, i) => Math.max(most, at - (ends[i - 1] ?? began)), 0),
        ),
        copies: rounded(sum(sent) / (puts.length * valueBytes * (n - 1))),
        uplinks: sent.map((bytes) => rounded(bytes / (rate * seconds))),
        errors: { ...this.#load.errors },
        ...this.#standing(),
        messages: this.#messagesSince(totalsBefore),
      };
    };
  }

  #sentBytes(): number[] {
    const { replicas, world } = this.#cluster;
    return replicas.map((self) => world.mesh?.interfaces.sentBytes(self) ?? 0);
  }

  #standing(): Pick<LinksResult, "viewChanges" | "clientsAt" | "behind"> {
    const { replicas, clients } = this.#cluster;
    const statuses = replicas.map((self) => this.#cluster.replica(self).status());
    const newest = Math.max(...statuses.map(({ executed }) => executed));
    return {
      viewChanges: Math.max(
        ...statuses.map(({ instances }) => sum(instances.map((each) => each.viewChanges))),
      ),
      clientsAt: replicas.map((self) => clients.filter(({ coordinator }) => coordinator === self).length),
      behind: statuses.map(({ executed }) => newest - executed),
    };
  }

  #messagesSince(before: Totals): LinksResult["messages"] {
    const rows = [...this.#totals].map(([kind, [count, bytes]]) => {
      const [countBefore, bytesBefore] = before.get(kind) ?? [0, 0];
      return [kind, [count - countBefore, Math.round((bytes - bytesBefore) / 1_000)]] as const;
    });
    return Object.fromEntries(rows.filter(([, [count]]) => count > 0).sort(([, a], [, b]) => b[1] - a[1]));
  }
}

/** The name of a message, with "own" if it belongs to its sender's instance. */
function kindOf({ from, to, instance, content }: Parcel, n: number): string {
  if (from >= n || to >= n) return `client ${(content as { readonly type: string }).type}`;
  return `${instance === from ? "own " : ""}${MESSAGES[(content as Message).kind]?.name}`;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0);
}

function rounded(value: number): number {
  return Number(value.toFixed(2));
}
