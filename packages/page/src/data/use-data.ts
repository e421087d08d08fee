import type { DataQuestion, DataReport } from "@destiny/node/data/data-report";
import { useEffect, useState } from "preact/hooks";
import { fetchData } from "../server.ts";

const PERIOD_MILLIS = 1_000;
const PERIOD_MILLIS_MAX = 5_000;
/** A slow answer is followed by a longer pause, so that an open page takes little of a replica's time. */
const PAUSE_PER_ANSWER = 10;

/** The latest answer with its question, and why there is no newer one. */
interface Loaded {
  readonly answer: { readonly question: DataQuestion; readonly report: DataReport } | null;
  readonly failure: string | null;
}

/** Asks at once, and again and again while `isLive` and the tab is visible. */
export function useData(question: DataQuestion, isLive: boolean): Loaded {
  const [loaded, setLoaded] = useState<Loaded>({ answer: null, failure: null });
  useEffect(() => {
    if (!isLive && loaded.answer?.question === question) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    const ask = async (): Promise<void> => {
      const start = performance.now();
      const news = document.hidden ? {} : await load(question);
      if (isOver) return;
      setLoaded((before) => ({ ...before, ...news }));
      const pause = Math.min(PERIOD_MILLIS_MAX, PAUSE_PER_ANSWER * (performance.now() - start));
      if (isLive) timer = setTimeout(ask, Math.max(PERIOD_MILLIS, pause));
    };
    void ask();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [question, isLive]);
  return loaded;
}

function load(question: DataQuestion): Promise<Partial<Loaded>> {
  return fetchData(question).then(
    (report) => ({ answer: { question, report }, failure: null }),
    (error: Error) => ({ failure: error.message }),
  );
}
