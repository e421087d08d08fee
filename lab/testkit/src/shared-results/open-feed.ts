import type { Digest } from "@destiny/core/kernel/ids";
import type { LiveFeeds } from "@destiny/core/replica/reads/live/live-feeds";
import { FEED_ITEMS_MAX, type Hint } from "@destiny/core/wire/clients/live-messages";

/** Opens a feed that carries outcomes to a client which is always ready. The queries' ids count from 0. */
export function openFeed(
  feeds: LiveFeeds,
  client: Digest,
  operations: readonly Uint8Array[],
  onHint: (hint: Hint) => void = () => undefined,
): { readonly refusals: readonly number[] } {
  const refusals: number[] = [];
  const feed = feeds.open(client, {
    isReady: true,
    unreadBytes: 0,
    hintsMax: FEED_ITEMS_MAX,
    waitsLong: false,
    prepare:
      ({ hints }) =>
      () => {
        for (const hint of hints) onHint(hint);
      },
    end: (reason) => void refusals.push(reason),
  });
  if (typeof feed === "number") return { refusals: [feed] };
  feed.carriesOutcomes = true;
  feeds.change(
    feed,
    operations.map((operation, id) => ({
      type: "add",
      id,
      syncNumber: 0,
      operations: [operation],
      held: [],
    })),
  );
  return { refusals };
}
