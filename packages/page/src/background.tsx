import { failureRemarksOf } from "@destiny/node/live/background-remarks";
import { backgroundTablesOf } from "@destiny/node/live/background-tables";
import type { StatusReport } from "@destiny/node/observability/status-report";
import type { JSX } from "preact";
import { Table } from "./data/cells.tsx";

/** The failures that wait. They have a box of their own, because the replicas can all be well. */
export function FailureNotice({
  statuses,
}: {
  readonly statuses: readonly StatusReport[];
}): JSX.Element | null {
  const [text] = failureRemarksOf(statuses);
  if (text === undefined) return null;
  return (
    <section class="headline notice" role="alert">
      <p class="first">{text}</p>
    </section>
  );
}

/** The work that runs while no client waits. */
export function Background({ statuses }: { readonly statuses: readonly StatusReport[] }): JSX.Element {
  return (
    <>
      {backgroundTablesOf(statuses).map(({ title, headings, rows }) => (
        <section key={title} class="data">
          <h2>{title}</h2>
          <Table
            headings={headings.map((heading) => heading.replace(/^./, (first) => first.toUpperCase()))}
            rows={rows.map((cells, key) => ({ key, cells }))}
          />
        </section>
      ))}
    </>
  );
}
