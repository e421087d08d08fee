import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { Link, LinkSource } from "./link-pool.ts";
import type { LinkEvents, LinkUser } from "./link-user.ts";

interface SharedLink {
  readonly link: Link;
  readonly users: Set<LinkEvents>;
}

/**
 * The latest notice and the latest `up` or `down` event of a link. Both are replayed to a user that attaches
 * later.
 */
interface LatestEvents {
  notice?: ((events: LinkEvents) => void) | undefined;
  state?: (events: LinkEvents) => void;
}

/**
 * Lets a client's session and its certified reader share links, because a pool has only one link for each key
 * and replica. A link closes when its last user has closed its handle.
 */
export class SharedLinks {
  readonly epochs: LinkSource["epochs"];
  /** The number of messages that have been sent. */
  sentCount = 0;
  readonly #pool: LinkSource;
  readonly #links = new Map<ReplicaId, SharedLink & { readonly latest: LatestEvents }>();

  constructor(pool: LinkSource) {
    this.epochs = pool.epochs;
    this.#pool = pool;
  }

  /**
   * Attaches a user to the link to a replica, and opens that link if necessary. Returns null if there is no
   * such replica. All users must have the same key.
   */
  open(replica: ReplicaId, user: LinkUser): Link | null {
    const { events } = user;
    const known = this.#links.get(replica);
    const shared = known ?? this.#dial(replica, user);
    if (shared === null) return null;
    const { link, users } = shared;
    users.add(events);
    if (known !== undefined) {
      // The user must get no event before this call returns.
      queueMicrotask(() => {
        if (users.has(events))
          for (const notify of [known.latest.notice, known.latest.state]) notify?.(events);
      });
    }
    return {
      get up() {
        return link.up;
      },
      send: (message) => {
        this.sentCount += 1;
        link.send(message);
      },
      close: () => {
        if (!users.delete(events) || users.size > 0) return;
        this.#links.delete(replica);
        link.close();
      },
    };
  }

  #dial(replica: ReplicaId, user: LinkUser): SharedLink | null {
    const users = new Set([user.events]);
    const latest: LatestEvents = {};
    const notify = (event: (events: LinkEvents) => void): typeof event => {
      for (const events of users) event(events);
      return event;
    };
    const events: LinkEvents = {
      up: (from, coordinator, roundTrip) => {
        latest.state = notify((each) => each.up(from, coordinator, roundTrip));
      },
      down: (from, reason) => {
        latest.notice = undefined;
        latest.state = notify((each) => each.down(from, reason));
      },
      notice: (from, notice) => {
        notify((each) => each.notice(from, notice));
        const { moveTo: _advice, uploadWait: _answer, ...lasting } = notice;
        latest.notice = (each) => each.notice(from, lasting);
      },
      message: (from, reply) => {
        for (const each of users) each.message(from, reply);
      },
      read: (from, reply) => void notify((each) => each.read?.(from, reply)),
      isIdle: () => [...users].every((each) => each.isIdle?.(replica) === true),
    };
    const link = this.#pool.open(replica, { ...user, events });
    if (link === null) return null;
    this.#links.set(replica, { link, users, latest });
    return { link, users };
  }
}
