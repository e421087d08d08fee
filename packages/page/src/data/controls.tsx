import type { DataQuestion, DataSummary } from "@destiny/node/data/data-report";
import type { JSX } from "preact";

/** The page refreshes its list, so it has no tab for attachments, whose search reads the whole state. */
const TITLES = {
  state: "State",
  calls: "Calls",
  functions: "Functions",
  scheduled: "Scheduled",
  failures: "Failures",
  events: "Events",
} as const;

interface ControlProps {
  readonly summary: DataSummary;
  readonly question: DataQuestion;
  readonly ask: (question: DataQuestion) => void;
}

/** One tab for each list. The store has only its keys. */
export function Tabs({ summary: { form, counts }, question, ask }: ControlProps): JSX.Element | null {
  if (form === "store") return null;
  return (
    <div role="tablist">
      {(Object.keys(TITLES) as (keyof typeof TITLES)[]).map((view) => (
        <button
          key={view}
          type="button"
          role="tab"
          aria-selected={view === question.view}
          onClick={() => ask({ view })}
        >
          {TITLES[view]}{" "}
          {view !== "state" && view !== "functions" && <small>{counts[view].toLocaleString("en")}</small>}{" "}
          {view === "calls" && counts.failed > 0 && <small class="pill bad">{counts.failed} failed</small>}
        </button>
      ))}
    </div>
  );
}

/** The controls that select and order the rows of a list. */
export function Filters({ summary, question, ask }: ControlProps): JSX.Element | null {
  const { view, path = [], index, prefix = "" } = question;
  const change = (part: Partial<DataQuestion>): void => ask({ ...question, ...part });
  const indexes = summary.collections.find(({ name }) => name === path[0])?.indexes ?? [];
  if (view === "scheduled" || view === "failures" || view === "functions") return null;
  return (
    <div class="bar filters">
      {view === "state" && <Places summary={summary} question={question} ask={ask} />}
      {indexes.length > 0 && (
        <select
          aria-label="Index"
          value={index ?? ""}
          onChange={({ currentTarget }) => change({ index: currentTarget.value || undefined, prefix: "" })}
        >
          <option value="">By key</option>
          {indexes.map((name) => (
            <option key={name} value={name}>
              Index {name}
            </option>
          ))}
        </select>
      )}
      {view === "state" && (
        <input
          type="search"
          aria-label="Prefix"
          placeholder={index === undefined ? "Key begins with" : 'abc, 7 or ["abc", 7]'}
          value={prefix}
          onInput={({ currentTarget }) => change({ prefix: currentTarget.value })}
        />
      )}
      {view === "calls" ? (
        <CallFilters question={question} ask={ask} />
      ) : (
        <Check
          label={view === "events" ? "Oldest first" : "Reverse"}
          isOn={question.reverse}
          set={(reverse) => change({ reverse })}
        />
      )}
    </div>
  );
}

function CallFilters({ question, ask }: Omit<ControlProps, "summary">): JSX.Element {
  return (
    <>
      <input
        type="search"
        aria-label="Call id"
        placeholder="Call id"
        value={question.id ?? ""}
        onInput={({ currentTarget }) => ask({ ...question, id: currentTarget.value.trim() || undefined })}
      />
      <Check label="Only failed" isOn={question.failed} set={(failed) => ask({ ...question, failed })} />
    </>
  );
}

/** The collections, or the path into a plain state. */
function Places({
  summary: { form, collections },
  question: { path = [] },
  ask,
}: ControlProps): JSX.Element | null {
  if (form === "store") return null;
  const places =
    form === "collections"
      ? collections.map(({ name, size }) => ({ name, size, to: [name] }))
      : ["state", ...path].map((name, depth) => ({ name, size: undefined, to: path.slice(0, depth) }));
  return (
    <nav class={form === "collections" ? "collections" : "path"}>
      {places.map(({ name, size, to }) => (
        <button
          key={JSON.stringify(to)}
          type="button"
          aria-current={JSON.stringify(to) === JSON.stringify(path)}
          onClick={() => ask({ view: "state", path: to })}
        >
          {name} <small>{size?.toLocaleString("en")}</small>
        </button>
      ))}
    </nav>
  );
}

interface CheckProps {
  readonly label: string;
  readonly isOn: boolean | undefined;
  readonly set: (isOn: boolean) => void;
}

/** A check box with its label. */
export function Check({ label, isOn = false, set }: CheckProps): JSX.Element {
  return (
    <label>
      <input type="checkbox" checked={isOn} onChange={({ currentTarget }) => set(currentTarget.checked)} />
      {label}
    </label>
  );
}
