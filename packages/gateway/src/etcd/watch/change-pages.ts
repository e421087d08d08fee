import { joinBytes } from "@destiny/core/kernel/bytes";
import type { EtcdRequest } from "@destiny/core/key-value/etcd/requests";
import type { EtcdAnswer, EtcdResult, WholeChange } from "@destiny/core/key-value/etcd/results";
import { ofType } from "../../store/ask-store.ts";

/** Takes the changes of a page in their order. */
export interface PageSink {
  /** All changes up to this revision have been added. */
  complete(revision: number): void;
  add(change: WholeChange): void;
}

/** How a feature level gives the pages of the store's history. */
export interface ChangePages {
  requestType(feed: "feed" | "largeFeed"): "feed" | "largeFeed" | "changes";
  /** Resolves with the last event and the last revision that the page covers. */
  deliver(answer: EtcdAnswer, sink: PageSink): Promise<{ readonly last: number; readonly through: number }>;
}

/** Reads whole changes from the history. */
export function wholeChanges(
  ask: (request: EtcdRequest) => Promise<EtcdResult>,
  withValues: boolean,
): ChangePages {
  /** Reads a previous value that was too large for one result with the new value. */
  const withPrevious = async (change: WholeChange): Promise<WholeChange> => {
    const keys = { start: change.key, end: joinBytes(change.key, [0]) };
    const { answer } = await ask({ type: "changes", keys, after: change.number - 1, withValues: true });
    return answer.type === "changes" ? { ...change, ...answer.changes[0] } : change;
  };
  return {
    requestType: (feed) => feed,
    async deliver(answer, sink) {
      const page = ofType(answer, "feed");
      for (const change of page.changes) {
        sink.complete(change.revision - 1);
        const lacksRoom = change.lacksValue && withValues && page.changes.length === 1;
        sink.add(lacksRoom ? await withPrevious(change) : change);
      }
      return page;
    },
  };
}
