import type { LiveReport } from "@destiny/node/live/live-report";
import { useEffect, useState } from "preact/hooks";
import { fetchLive } from "./server.ts";

const PERIOD_MILLIS = 1_000;

/**
 * The latest report, and since when the server has not answered (in milliseconds since 1970), or null while
 * it does.
 */
export interface Live {
  readonly report: LiveReport | null;
  readonly lostSince: number | null;
}

/** Asks every second, unless nobody looks. */
export function useLive(): Live {
  const [live, setLive] = useState<Live>({ report: null, lostSince: null });
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let ended = false;
    const ask = async (): Promise<void> => {
      try {
        const report = await fetchLive();
        setLive({ report, lostSince: null });
      } catch {
        setLive((before) => ({ report: before.report, lostSince: before.lostSince ?? Date.now() }));
      }
      if (!ended && !document.hidden) timer = setTimeout(ask, PERIOD_MILLIS);
    };
    const onVisible = (): void => {
      clearTimeout(timer);
      if (!document.hidden) void ask();
    };
    document.addEventListener("visibilitychange", onVisible);
    void ask();
    return () => {
      ended = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", onVisible);
    };
  }, []);
  return live;
}
