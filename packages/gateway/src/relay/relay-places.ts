import { SetMap } from "@destiny/core/kernel/containers/set-map";
import { Counts } from "@destiny/core/kernel/counts";
import { isWithinQuota } from "@destiny/core/kernel/quotas";
import { sourceOf } from "@destiny/system/network/source";

/** The relays of one address that have proved no key. All addresses together get twice as many. */
const UNPROVED_MAX = 256;
/** A relay that has proved no key for this long gives its place to a newcomer that would be refused. */
const PROOF_MILLIS = 20_000;
const RELAYS_PER_KEY_MAX = 512;
/** The connections of all relays, to pages and to replicas, if the open-file limit allows as many. */
const CONNECTIONS_MAX = 65_536;
/** The part of the connections that proved keys may take. The rest lets newcomers prove theirs. */
const PROVED_PART = 3 / 4;

/** The key for which a replica has welcomed a signed hello, with its organisation if it is certified. */
export interface ProvedKey {
  readonly key: string;
  readonly organisation?: string | undefined;
}

/** What is counted for one relay. */
export interface Place {
  readonly source: string;
  readonly since: number;
  readonly end: (reason: string) => void;
  connections: number;
  holder?: { readonly group: string; readonly key: string };
}

/**
 * Decides which relays a gateway keeps. A relay counts for its address only until it has proved a key. One
 * organisation or address may then use all room. In a full gateway, the one with the most relays loses one of
 * its key with the most. Keys without an organisation are grouped by address, because they may cost nothing.
 */
export class RelayPlaces {
  readonly #room: number;
  /** Oldest first, as are the places of each group. */
  readonly #unproved = new Set<Place>();
  readonly #groups = new SetMap<string, Place>();
  readonly #unprovedBySource = new Counts<string>();
  readonly #byKey = new Counts<string>();
  readonly #connections = { proved: 0, unproved: 0 };

  constructor(room: number) {
    this.#room = Math.min(room, CONNECTIONS_MAX);
  }

  /** Whether this address may open a relay with up to so many connections. May end overdue relays for it. */
  makeRoom(address: string, connections: number): boolean {
    const source = sourceOf(address);
    const max = Math.min(2 * UNPROVED_MAX, Math.ceil((this.#room - this.#connections.proved) / connections));
    const hasRoom = (): boolean => {
      const own = this.#unprovedBySource.of(source);
      return isWithinQuota(own === 0 ? 0 : own + 1, this.#unproved.size + 1, max);
    };
    for (const place of this.#unproved) {
      if (hasRoom() || performance.now() - place.since < PROOF_MILLIS) break;
      if (this.#unprovedBySource.of(place.source) >= this.#unprovedBySource.of(source))
        this.#endUnproved(place);
    }
    return hasRoom();
  }

  /** Counts a new relay. `end` is called if the relay loses its place. */
  take(address: string, end: Place["end"]): Place {
    const place = { source: sourceOf(address), since: performance.now(), end, connections: 1 };
    this.#unproved.add(place);
    this.#unprovedBySource.add(place.source, 1);
    this.#connections.unproved += 1;
    return place;
  }

  /** Counts the relay for a key from now on. May end this relay or others. */
  prove(place: Place, { key, organisation }: ProvedKey): void {
    if (!this.#unproved.has(place)) return;
    if (this.#byKey.of(key) >= RELAYS_PER_KEY_MAX)
      return this.#end(place, `this key has reached the gateway's limit of ${RELAYS_PER_KEY_MAX} relays`);
    const { connections } = place;
    this.free(place);
    const group = organisation === undefined ? place.source : `organisation ${organisation}`;
    place.holder = { group, key };
    this.#groups.add(group, place);
    this.#byKey.add(key, 1);
    this.#count(place, connections);
    this.#trim(place);
  }

  /** Notes how many connections the relay has now. May end this relay or others. */
  resize(place: Place, connections: number): void {
    if (place.connections === 0) return;
    this.#count(place, connections);
    this.#trim(place);
  }

  /** Further calls do nothing. */
  free(place: Place): void {
    const { holder, source, connections } = place;
    if (connections === 0) return;
    this.#count(place, 0);
    if (this.#unproved.delete(place)) this.#unprovedBySource.add(source, -1);
    if (holder === undefined) return;
    this.#byKey.add(holder.key, -1);
    this.#groups.remove(holder.group, place);
  }

  #count(place: Place, connections: number): void {
    this.#connections[place.holder === undefined ? "unproved" : "proved"] += connections - place.connections;
    place.connections = connections;
  }

  #trim(grown: Place): void {
    const max = Math.floor(PROVED_PART * this.#room);
    while (this.#connections.proved > max)
      this.#end(
        this.#surplus(grown),
        `the gateway has reached its limit of ${max} connections for pages, which depends on its open-file limit`,
      );
    for (const place of this.#unproved) {
      if (this.#connections.proved + this.#connections.unproved <= this.#room) break;
      this.#endUnproved(place);
    }
  }

  /** The growing group and the newest relay lose a tie, so that pages do not end each other's relays in turn. */
  #surplus(grown: Place): Place {
    let largest = this.#groups.get(grown.holder?.group ?? "") ?? new Set<Place>();
    for (const group of this.#groups.values()) if (group.size > largest.size) largest = group;
    const relaysOf = ({ holder }: Place): number => this.#byKey.of(holder?.key ?? "");
    return [...largest].reduce((most, place) => (relaysOf(place) >= relaysOf(most) ? place : most));
  }

  #endUnproved(place: Place): void {
    this.#end(place, "the gateway needs the place of this relay, whose key no replica has welcomed");
  }

  #end(place: Place, reason: string): void {
    this.free(place);
    place.end(reason);
  }
}
