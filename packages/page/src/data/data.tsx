import { type DataQuestion, type DataReport, emptyText } from "@destiny/node/data/data-report";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { fetchData, key } from "../server.ts";
import { Check, Filters, Tabs } from "./controls.tsx";
import { Entries } from "./entries.tsx";
import { Calls, EarlierEvents, Failures, Functions, Scheduled } from "./lists.tsx";

const PERIOD_MILLIS = 1_000;
const PERIOD_MILLIS_MAX = 5_000;
/** A slow answer is followed by a longer pause, so that an open page takes little of a replica's time. */
const PAUSE_PER_ANSWER = 10;

/** A replica's data for its operator. Everybody else is told where to find it. */
export function Data({ isLocal }: { readonly isLocal: boolean }): JSX.Element {
  if (isLocal && key !== null) return <Browser />;
  return (
    <section id="data" class="data">
      <h2>Data</h2>
      <p class="hint">
        Only a replica's operator sees its data: with <code>destiny data</code>, or at the full address from{" "}
        <code>destiny up</code>.
      </p>
    </section>
  );
}

function Browser(): JSX.Element {
  /** The question of this page, and then those of the pages before it. */
  const [pages, setPages] = useState<readonly DataQuestion[]>([{ view: "state" }]);
  const [isLive, setLive] = useState(true);
  const question = pages[0] as DataQuestion;
  const { answer, failure } = useData(question, isLive);
  const ask = (next: DataQuestion): void => setPages([{ ...next, after: undefined }]);
  const corrected = answer && correctionOf(question, answer.report);
  useEffect(() => {
    if (corrected) ask(corrected);
  });
  const isCurrent = answer?.question === question && !corrected;
  const next = answer?.report.view === "error" ? undefined : answer?.report.next;
  return (
    <section id="data" class="data">
      <div class="bar">
        <h2>Data {answer && <span class="hint">at replica {answer.report.replica}</span>}</h2>
        <Check label="Refresh" isOn={isLive} set={setLive} />
      </div>
      {answer && <Tabs summary={answer.report} question={question} ask={ask} />}
      {answer && <Filters summary={answer.report} question={question} ask={ask} />}
      {failure !== null && <p class="remark notice">Not up to date: {failure}</p>}
      <div role="tabpanel" aria-busy={!isCurrent} key={JSON.stringify(answer?.question)}>
        {answer === null || correctionOf(answer.question, answer.report) ? (
          <p class="empty">Loading …</p>
        ) : (
          <List {...answer} ask={ask} />
        )}
      </div>
      <Pager pages={pages} next={next} turn={(to) => isCurrent && setPages(to)} />
    </section>
  );
}

/** Another question if this one names no collection or index that the service has, as after an edit. */
function correctionOf(
  { view, path = [], index }: DataQuestion,
  { collections }: DataReport,
): DataQuestion | null {
  if (view !== "state" || collections[0] === undefined) return null;
  const chosen = collections.find(({ name }) => name === path[0]);
  if (chosen === undefined) return { view, path: [collections[0].name] };
  return index === undefined || chosen.indexes.includes(index) ? null : { view, path };
}

interface ListProps {
  readonly question: DataQuestion;
  readonly report: DataReport;
  readonly ask: (question: DataQuestion) => void;
}

function List({ question, report, ask }: ListProps): JSX.Element | null {
  if (report.view === "error") return <p class="remark bad">{report.error}</p>;
  if (report.rows.length === 0)
    return (
      <p class="empty">
        {emptyText(question)} {report.note}
      </p>
    );
  if (report.view === "calls") return <Calls rows={report.rows} />;
  if (report.view === "functions") return <Functions rows={report.rows} replica={report.replica} />;
  if (report.view === "scheduled") return <Scheduled rows={report.rows} />;
  if (report.view === "failures") return <Failures rows={report.rows} />;
  if (report.view === "events") return <EarlierEvents rows={report.rows} />;
  if (report.view !== "state") return null;
  const open = (member: string): void => ask({ view: "state", path: [...(question.path ?? []), member] });
  return (
    <>
      {report.note && <p class="remark notice">{report.note}</p>}
      <Entries rows={report.rows} index={question.index} open={open} />
    </>
  );
}

interface PagerProps {
  readonly pages: readonly DataQuestion[];
  readonly next: string | undefined;
  readonly turn: (pages: readonly DataQuestion[]) => void;
}

function Pager({ pages, next, turn }: PagerProps): JSX.Element | null {
  const [question, ...before] = pages;
  if (question === undefined || (before.length === 0 && next === undefined)) return null;
  return (
    <div class="bar pager">
      <span class="hint">Page {pages.length}</span>
      <button
        type="button"
        aria-disabled={before.length === 0}
        onClick={() => before.length > 0 && turn(before)}
      >
        Previous
      </button>
      <button
        type="button"
        aria-disabled={!next}
        onClick={() => next && turn([{ ...question, after: next }, ...pages])}
      >
        Next
      </button>
    </div>
  );
}

/** The latest answer with its question, and why there is no newer one. */
interface Loaded {
  readonly answer: { readonly question: DataQuestion; readonly report: DataReport } | null;
  readonly failure: string | null;
}

/** Asks at once, and again and again while `isLive` and the tab is visible. */
function useData(question: DataQuestion, isLive: boolean): Loaded {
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
