import { COLLECTION_LIMITS } from "@destiny/core/service/collections/limits";
import { copyData } from "@destiny/core/service/values/plain-data";
import { toHex } from "@destiny/core/wire/hex";
import { badArgument, withCallId } from "../errors.ts";
import type { Transport } from "../transport.ts";
import { bindQueries } from "./bind-queries.ts";
import { JoinedList, type ListState } from "./joined-list.ts";
import type { PageRange } from "./list-page.ts";
import { subscriptionsIn } from "./live-handles.ts";
import { SubscribedQuery } from "./subscribed-query.ts";
import type { LiveList, LoadedPages } from "./types.ts";
import { UsedObjects } from "./used-objects.ts";

/** Encodes a query with this argument. */
type Binding = (argument: unknown) => { operation: Uint8Array; decode(result: Uint8Array): unknown };

/** The live lists of one connection. */
export class ListHandles {
  readonly #transport: Transport;
  /** A list holds its handle, so equal calls find it also while only a loop uses it. */
  readonly #known = new UsedObjects<JoinedList & { readonly handle: LiveList<unknown> }>();
  readonly #active = new Set<JoinedList>();

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** Resolves when the lists that now wait for other ranges show them. */
  async replacements(): Promise<void> {
    await Promise.all([...this.#active].map(({ replacement }) => replacement));
  }

  /** The handle behind `db.livePages`. */
  of(service: unknown): unknown {
    const bindings = bindQueries("livePages", service, (encode, { decode }) => ({
      operation: encode(),
      decode,
    }));
    return Object.fromEntries(
      Object.entries(bindings as Record<string, Binding>).map(([name, bind]) => [
        name,
        (argument: unknown = {}) => this.#listOf(name, bind, argument),
      ]),
    );
  }

  #listOf(query: string, bind: Binding, given: unknown): LiveList<unknown> {
    const { operation, decode } = bind(given);
    const { handle } = this.#known.get(toHex(operation), () => {
      const subscriptions = subscriptionsIn(this.#transport);
      const step = stepOf(given, query);
      // The caller may change its object later.
      const argument = copyData(given, ["argument"]) as object;
      const encode = ({ after, until, limit }: PageRange): Uint8Array =>
        bind({ ...argument, ...(after !== null && { after }), until, limit }).operation;
      const subscribe = subscriptions.subscribe.bind(subscriptions);
      const list = new JoinedList({ query, step, encode, decode, subscribe, active: this.#active });
      const live = new SubscribedQuery(list.subscribe, loadedIn, (error) =>
        withCallId(error, this.#transport.id, list.failedOperation ?? operation),
      );
      return Object.assign(list, { handle: Object.assign(live, { loadMore: list.loadMore }) });
    });
    return handle;
  }
}

function stepOf(argument: unknown, query: string): number {
  const { pageEntries, pageEntriesMax } = COLLECTION_LIMITS;
  if (typeof argument !== "object" || argument === null || Array.isArray(argument))
    throw badArgument(`the argument of the live list ${query} is an object, such as { limit: 10 }`);
  const { after, until, limit = pageEntries }: Partial<PageRange> = argument;
  if (after !== undefined || until !== undefined)
    throw badArgument(`the live list ${query} sets after and until by itself: leave them out`);
  if (Number.isInteger(limit) && limit >= 1 && limit <= pageEntriesMax) return limit;
  throw badArgument(`the limit of the live list ${query} is a whole number from 1 to ${pageEntriesMax}`);
}

function loadedIn(state: ListState): LoadedPages<unknown> {
  if ("error" in state) throw state.error;
  return state;
}
