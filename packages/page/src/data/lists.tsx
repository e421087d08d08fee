import type { Failure } from "@destiny/core/service/interface/failures";
import type {
  CallRow,
  EventRow,
  FunctionRow,
  Invoked,
  Rows,
  ScheduledRow,
} from "@destiny/node/data/data-report";
import {
  FUNCTION_COLUMNS,
  LIVE_COLUMNS,
  lateText,
  personalText,
  shareText,
  usageText,
  watchersText,
} from "@destiny/node/data/usage-text";
import type { JSX } from "preact";
import { Table, Value, visible } from "./cells.tsx";

const KEY_DIGITS = 8;
/** The folders in a line of a stack. */
const FOLDERS = /(?<=^ +at (?:.*\()?)(?:file:\/\/)?\/.*\//gm;

/** The latest calls, with the author's line for each error. */
export function Calls({ rows }: Rows<CallRow>): JSX.Element {
  const shown = rows.map((row) => ({
    key: row.number,
    cells: [...cellsOf(row, row.kind, lateText(row)), <Outcome key="outcome" row={row} />],
  }));
  return <Table headings={["Function", "Time", "Caller", "Argument", "Outcome"]} rows={shown} />;
}

interface FunctionsProps extends Rows<FunctionRow> {
  readonly replica: number;
}

/** What each function has cost, the one with the most time first. */
export function Functions({ rows, replica }: FunctionsProps): JSX.Element {
  const shown = rows.map((row) => ({
    key: row.name,
    cells: [
      <b key="name">{visible(row.name)}</b>,
      ...FUNCTION_COLUMNS.map(([, cellOf]) => cellOf(row)),
      <span key="work" class={row.isNearLimit ? "pill notice" : undefined}>
        {shareText(row.workShareMax)} {row.workShareMax !== undefined && "of the limit"}
      </span>,
    ],
  }));
  const headings = ["Function", ...FUNCTION_COLUMNS.map(([heading]) => heading), "Most work"];
  return (
    <div class="functions">
      <LiveQueries rows={rows} replica={replica} />
      <Table headings={headings} rows={shown} />
    </div>
  );
}

function LiveQueries({ rows, replica }: FunctionsProps): JSX.Element | null {
  const shown = rows
    .flatMap(({ live }) => live ?? [])
    .map((live) => ({
      key: `live ${live.name}`,
      cells: [
        <b key="name">{visible(live.name)}</b>,
        ...LIVE_COLUMNS.map(([, cellOf]) => cellOf(live)),
        personalText(live),
      ],
    }));
  const headings = ["Live query", ...LIVE_COLUMNS.map(([heading]) => heading), "Personal by"];
  if (shown.length === 0) return null;
  return (
    <>
      <Table headings={headings} rows={shown} />
      <p class="remark hint">{watchersText(replica)}</p>
    </>
  );
}

/** The commands that wait for their time. */
export function Scheduled({ rows }: Rows<ScheduledRow>): JSX.Element {
  const shown = rows.map((row) => ({ key: row.id, cells: cellsOf(row, row.id) }));
  return <Table headings={["Command", "Due", "Caller", "Argument"]} rows={shown} />;
}

/** The work that has failed while no client waited. */
export function Failures({ rows }: Rows<Failure>): JSX.Element {
  const shown = rows.map(({ id, kind, user, callerName, error, attempts, isRepeating, ...call }) => ({
    key: id,
    cells: [
      ...cellsOf(
        { ...call, user: user ?? undefined, callerName: callerName === call.caller ? undefined : callerName },
        `${kind}, ${id}`,
      ),
      <pre key="error" class="bad">
        {visible(error)} <small>{`attempt ${attempts}${isRepeating ? ", about to run again" : ""}`}</small>
      </pre>,
    ],
  }));
  return <Table headings={["Work", "Due", "Caller", "Argument", "Error"]} rows={shown} />;
}

/** The events that the replica keeps, with those who may read them. */
export function EarlierEvents({ rows }: Rows<EventRow>): JSX.Element {
  const shown = rows.map(({ number, type, data, readers }) => ({
    key: number,
    cells: [
      <b key="type">{visible(type)}</b>,
      number,
      readers ? <Value key="readers" value={readers} /> : <small key="readers">all clients</small>,
      <Value key="data" value={data} />,
    ],
  }));
  return <Table headings={["Type", "Number", "Readers", "Data"]} rows={shown} />;
}

function cellsOf(call: Invoked, detail: string, timeRemark?: string): JSX.Element[] {
  const { name, at, caller, callerName, user, argument } = call;
  return [
    <span key="name" class="pair">
      <b>{visible(name)}</b> <small>{detail}</small>
    </span>,
    <span key="time" class="pair">
      {at === null ? <small>replayed</small> : <Time date={new Date(at)} />}{" "}
      {timeRemark && <small>{timeRemark}</small>}
    </span>,
    <span key="caller" class="pair" title={visible(user ?? caller)}>
      {callerName && <bdi>{callerName}</bdi>}{" "}
      <small>
        {user !== undefined && "user "}
        <code>{visible((user ?? caller).slice(0, KEY_DIGITS))}</code>
      </small>
    </span>,
    <Value key="argument" value={argument} />,
  ];
}

function Time({ date }: { readonly date: Date }): JSX.Element {
  const isToday = date.toDateString() === new Date().toDateString();
  return (
    <time title={date.toISOString()}>{isToday ? date.toLocaleTimeString() : date.toLocaleString()}</time>
  );
}

function Outcome({ row }: { readonly row: CallRow }): JSX.Element {
  const { result, error, refusal, stack, output, id, usage } = row;
  return (
    <>
      <Value value={result} />
      {refusal && (
        <p>
          <small class="pill notice">{visible(refusal.code)}</small> <Value value={refusal.data} />
        </p>
      )}
      {error !== undefined && (
        <pre class={refusal ? "notice" : "bad"} title={stack}>
          {stack?.replaceAll(FOLDERS, "") ?? visible(error)}
        </pre>
      )}
      {output && (
        <pre>
          <small>printed</small> {output}
        </pre>
      )}
      {usage && (
        <p>
          <small>
            {usageText(usage)} · id {id}
          </small>
        </p>
      )}
    </>
  );
}
