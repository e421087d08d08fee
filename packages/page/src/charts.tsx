import type { LiveReport, ProcessEvent } from "@destiny/node/live/live-report";
import type { JSX } from "preact";
import { Chart, type Mark, numberOf } from "./chart.tsx";
import { SECONDS, type Series, spanOf, stack } from "./series.ts";

const EVENTS: Readonly<Record<ProcessEvent["state"], string>> = {
  running: "back",
  frozen: "frozen",
  stopped: "stopped",
  killed: "killed",
  ended: "lost",
};

interface ChartsProps {
  readonly report: LiveReport;
  readonly series: Series;
  /** The member numbers by position, which choose the colours. */
  readonly members: readonly number[];
}

/** Throughput and latency of the last minutes. */
export function Charts({ report: { local, at }, series, members }: ChartsProps): JSX.Element {
  const { commands, p50, p99 } = series;
  const edges = stack(commands);
  // The highest edge is painted first, and the others over it.
  const areas = edges
    .map((values, id) => ({ color: `--r${(members[id] ?? id) % 8}`, area: true, values }))
    .reverse();
  const span = spanOf([...commands, p50]);
  const marks = marksOf(local?.events ?? [], at);
  return (
    <div class="charts">
      <figure aria-label={`Throughput: ${latestOf(edges.at(-1))} commands a second`}>
        <figcaption>
          <h2>Throughput</h2>
          <span>
            <b>{latestOf(edges.at(-1))}</b> commands/s
          </span>
        </figcaption>
        <Chart key={members.join()} lines={areas} marks={marks} span={span} />
      </figure>
      <figure aria-label={`Latency: median ${latestOf(p50)} milliseconds`}>
        <figcaption>
          <h2>Latency</h2>
          {latestOf(p50) === "–" ? (
            <span>no commands now</span>
          ) : (
            <>
              <span>
                median <b class="median">{latestOf(p50)}</b> ms
              </span>
              <span title="99 of 100 batches are faster">
                p99 <b class="worst">{latestOf(p99)}</b> ms
              </span>
            </>
          )}
        </figcaption>
        <Chart
          unit=" ms"
          lines={[
            { color: "--worst", area: false, values: p99 },
            { color: "--median", area: false, values: p50 },
          ]}
          marks={[]}
          span={span}
        />
      </figure>
    </div>
  );
}

/** Of the last seconds: in a quiet one, nothing has a latency. */
function latestOf(values: readonly (number | null)[] | undefined): string {
  return numberOf(values?.slice(-3).findLast((value) => value !== null) ?? null);
}

function marksOf(events: readonly ProcessEvent[], now: number): readonly Mark[] {
  return events
    .map(({ replica, state, since }) => ({
      at: (since - now) / 1_000,
      text: `replica ${replica} ${EVENTS[state]}`,
    }))
    .filter(({ at }) => at > -SECONDS);
}
