// The recorded runs as text.
import { shownAs } from "@destiny/experiments/experiments/protocols";
import { numberText, sumOf } from "../cluster/statistics.ts";
import type { Table } from "../peers/record.ts";
import { limitOf, nameOf, OVERLOAD_FACTOR, type Run, SYSTEMS, VALUE_BYTES } from "./record.ts";

/** Above this share, a run may show the limit of the processors and not that of the links. */
const BUSY_FRACTION_MAX = 0.9;

/** A system's name, colour and symbol in the figures of the experiments. */
export function styleOf(system: string): ReturnType<typeof shownAs> {
  return shownAs(system === "mirbft" ? "mirbft-static" : system);
}

/** The systems and the sizes of which there are runs. */
export function axesOf(runs: readonly Run[]): { systems: string[]; sizes: number[] } {
  const present = runs.map(({ system }) => system);
  return {
    systems: [...new Set([...SYSTEMS, ...present])].filter((system) => present.includes(system)),
    sizes: [...new Set(runs.map(({ replicas }) => replicas))].sort((a, b) => a - b),
  };
}

/** One run, for the terminal. */
export function lineOf(run: Run): string {
  const { perSecond, mbit, busyShare, viewChanges, failures, medianMillis } = run;
  const rest = `, ${(perSecond / limitOf(mbit)).toFixed(2)} of the limit, median ${medianMillis} ms, failed ${JSON.stringify(failures)}`;
  const line = `${nameOf(run)}: ${perSecond} puts/s${rest}, ${viewChanges} view changes, uplinks ${Math.min(...run.uplinksMbit)} to ${Math.max(...run.uplinksMbit)} Mbit/s, processors ${percent(busyShare)} busy`;
  return [line, ...overloadText(run)].join("\n");
}

/** How the points of the plot were measured, and which of them may not show the links' limit. */
export function conditionsOf(points: readonly Run[]): string {
  if (points.length === 0) return "No run is recorded for this version.";
  const all = (read: (run: Run) => string | number): string => [...new Set(points.map(read))].join(" and ");
  const busy = points
    .filter(({ busyShare }) => busyShare > BUSY_FRACTION_MAX)
    .map(({ replicas }) => replicas);
  const hasFailures = points.some(({ failures }) => sumOf(Object.values(failures)) > 0);
  return [
    `Accepted puts of ${VALUE_BYTES / 1_024} KiB per second on links of ${all(({ mbit }) => mbit)} Mbit/s, one run each.`,
    `All processes shared ${all(({ machine }) => machine)}.`,
    ...(busy.length > 0
      ? [`From ${Math.min(...busy)} replicas on, the processors may be the limit instead of the links.`]
      : []),
    ...(hasFailures ? ["Some runs also have refused or late puts, which their records count."] : []),
  ].join(" ");
}

export function throughputTable(points: readonly Run[]): Table {
  const { systems, sizes } = axesOf(points);
  const cellOf = (system: string, size: number): string =>
    numberText(points.find((run) => run.system === system && run.replicas === size)?.perSecond ?? Number.NaN);
  return [
    ["Replicas", ...systems.map((system) => styleOf(system).label)],
    sizes.map((size) => [`${size}`, ...systems.map((system) => cellOf(system, size))]),
  ];
}

/** A paragraph for each recorded comparison through the gateway, and for each overload. */
export function scenarioTexts(runs: readonly Run[]): string[] {
  const compared = runs.flatMap((run) => {
    const etcd = runs.find((other) => nameOf(other) === nameOf({ ...run, system: "etcd" }));
    if (run.scenario !== "gateway" || etcd === undefined || etcd === run) return [];
    return (
      `With ${run.replicas} replicas, the client \`etcd3\` gets ${run.perSecond} puts per second from \`${run.system}\` through one verifying gateway: ` +
      `${(run.perSecond / etcd.perSecond).toFixed(1)} times the ${etcd.perSecond} from etcd ${etcd.version}.`
    );
  });
  return [...compared, ...runs.flatMap(overloadText)];
}

function overloadText({ overload, system, replicas, seconds, perSecond, failures }: Run): string[] {
  if (overload === undefined) return [];
  const { peakPerSecond, replicaMegabytes, clientMegabytes, backlogSeconds, recoverySeconds } = overload;
  const { OVERLOADED: refused = 0 } = failures;
  const refusedShare = Math.floor((1_000 * refused) / Math.max(1, sumOf(Object.values(failures)))) / 10;
  const recovery =
    recoverySeconds === null ? "not normal a minute" : `normal ${recoverySeconds.toFixed(1)} s`;
  return [
    `Offered ${OVERLOAD_FACTOR} times the links' rate for ${seconds} s, ${replicas} replicas of \`${system}\` keep ${(perSecond / peakPerSecond).toFixed(2)} of their peak throughput. ` +
      `Of the other puts, ${refusedShare} % are refused as not executed. ` +
      `A replica's memory grows to ${replicaMegabytes.at(-1)} MB, and the clients' to ${clientMegabytes.at(-1)} MB. ` +
      `The backlog takes ${backlogSeconds.toFixed(1)} s, and latency is ${recovery} later.`,
  ];
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`;
}
