import { type Digest, type Micros, peersOf } from "../../../kernel/ids.ts";
import type { PeerLinks } from "../../../kernel/peer-links.ts";
import { TokenBucket } from "../../../kernel/token-bucket.ts";
import { ReadFollow } from "../../../wire/clients/read-messages.ts";
import { TICK_MICROS } from "../../base/read-budget.ts";
import type { ReadSource } from "../../base/read-source.ts";
import { FOLLOW_LIMITS, FollowedRead, type PageRequest, pageRequestOf } from "./followed-read.ts";
import type { ReadCollector, ReadCollectorOptions } from "./read-collector.ts";

/** Below this round trip to its peers a replica only asks, so that one certificate covers several entries. */
const DISTANT_MICROS: Micros = 10_000;
const ROUND_TRIP_MAX: Micros = 1_000_000;
const RENEWED_AT = 0.25;

export interface PagesAheadOptions extends ReadCollectorOptions {
  /** Peers count as distant if the driver measures no links. */
  readonly links?: PeerLinks | undefined;
}

interface Followed {
  readonly read: FollowedRead;
  /** The account against whose limit the read counts. */
  readonly account: Digest;
  /** The newest pages, by the position after which each begins. */
  readonly pages: Map<number, { readonly question: Uint8Array; age: Micros }>;
}

/**
 * Has the pages of this replica's readers certified as they execute, without waiting for a reader's next
 * request or for the certificate before. The peers send their shares unasked (`SharesAhead`).
 */
export class PagesAhead {
  readonly #options: PagesAheadOptions;
  readonly #collector: ReadCollector;
  readonly #budget = new TokenBucket(FOLLOW_LIMITS.unitsPerTick);
  readonly #followed = new Map<Digest, Followed>();
  #roundTripInTick: Micros | undefined;

  constructor(options: PagesAheadOptions, collector: ReadCollector) {
    this.#options = options;
    this.#collector = collector;
  }

  get isIdle(): boolean {
    return this.#followed.size === 0 && this.#budget.isFull;
  }

  /** Like `ReadSource.resolve`, but prefers a page that is under way. Follows a reader at the log's end. */
  resolve(source: ReadSource, request: Uint8Array, account: Digest): Uint8Array | null {
    const asked =
      this.#roundTrip() < DISTANT_MICROS ? null : pageRequestOf(source, request, this.#options.hash);
    if (asked === null) return source.resolve(request);
    const begun = this.#followed.get(asked.name)?.pages.get(asked.position)?.question;
    const question = begun ?? source.resolve(request);
    const position = question === null ? asked.position : asked.log.lastOf(question);
    const isCurrent = question === null ? position <= asked.log.end() : position === asked.log.end();
    if (isCurrent || begun !== undefined) this.#follow({ ...asked, position }, account);
    return question;
  }

  onExecuted(): void {
    for (const { read, pages } of this.#followed.values()) {
      const { position, source } = read;
      const question = this.#budget.hasTokens ? read.advance() : null;
      if (question === null) continue;
      pages.set(position, { question, age: 0 });
      this.#budget.spend(this.#collector.certify(source, question, () => undefined));
    }
  }

  tick(): void {
    this.#roundTripInTick = undefined;
    this.#budget.refill();
    for (const [name, { read, pages }] of this.#followed) {
      read.tick();
      if (read.used >= 1) this.#followed.delete(name);
      for (const [position, page] of pages) {
        // A reader that is further behind is served sooner by one new page up to the log's end.
        if (page.age > this.#roundTrip() + TICK_MICROS) pages.delete(position);
        page.age += TICK_MICROS;
      }
    }
  }

  #follow(asked: PageRequest, account: Digest): void {
    const known = this.#followed.get(asked.name)?.read;
    if (known === undefined && !this.#hasRoomFor(account)) return;
    if (known !== undefined && known.position >= asked.position && known.used < RENEWED_AT) return;

    const read = known ?? new FollowedRead(asked);
    if (known === undefined) this.#followed.set(asked.name, { read, account, pages: new Map() });
    read.renew(asked.position);
    this.#options.port.broadcast(new ReadFollow({ topic: asked.source.topic, request: read.request }));
  }

  #hasRoomFor(account: Digest): boolean {
    if (this.#followed.size >= FOLLOW_LIMITS.readsMax) return false;
    const own = [...this.#followed.values()].filter((each) => each.account === account);
    return own.length < FOLLOW_LIMITS.readsPerClientMax;
  }

  /** The time in which the f nearest peers answer on idle links. */
  #roundTrip(): Micros {
    const { links, self, faults } = this.#options;
    if (links === undefined) return DISTANT_MICROS;
    this.#roundTripInTick ??=
      peersOf(self, faults.n)
        .map((peer) => links.of(peer))
        .filter(({ isUp }) => isUp)
        .map(({ roundTrip, loadDelay = 0 }) => Math.min(roundTrip - loadDelay, ROUND_TRIP_MAX))
        .sort((a, b) => a - b)[faults.f - 1] ?? 0;
    return this.#roundTripInTick;
  }
}
