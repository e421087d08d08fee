import { configurationOf, firstViewOf } from "@destiny/core/kernel/configurations";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import type { InstanceStatus } from "@destiny/core/ordering/orderer";
import { memberAt } from "@destiny/node/live/epoch-of-status";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { formatTable } from "../output/print.ts";

/** With more replicas than this, the table leaves out the D-instances in which nothing is unusual. */
const LISTED_MAX = 16;

const HEADINGS = ["instance", "view", "primary", "state", "decided", "suspected by", "at replicas"];

/** The state of an instance according to the replicas that agree on its view. */
interface InstanceRow {
  readonly instance: number;
  readonly view: number;
  readonly primary: ReplicaId | null;
  readonly active: boolean;
  /** The highest decided slot among these replicas. */
  decided: number;
  probation: number;
  readonly complainers: Set<ReplicaId>;
  readonly at: ReplicaId[];
}

/** A table of the instances in one epoch. An instance has one line for each view that replicas report. */
export function instanceTable(reports: readonly StatusReport[]): string {
  const [first] = reports;
  if (first === undefined) return "";
  const { n } = first;
  const answering = new Set(reports.map(({ replica }) => replica));
  const lines: (string | number)[][] = [];
  let quiet = 0;
  // The O-instance comes last in a report, but first in the table.
  const order = [...first.instances.keys()].sort((a, b) => Number(b === n) - Number(a === n) || a - b);
  for (const instance of order) {
    const rows = rowsOf(instance, reports);
    if (n > LISTED_MAX && instance !== n && !rows.some((row) => isOfNote(row, n, rows.length, answering)))
      quiet += 1;
    else lines.push(...rows.map((row) => lineOf(row, first, answering)));
  }
  const table = formatTable(HEADINGS, lines);
  return quiet === 0 ? table : `${table}\nThe other ${quiet} are in the first views of their homes.`;
}

function rowsOf(instance: number, reports: readonly StatusReport[]): InstanceRow[] {
  const rows = new Map<string, InstanceRow>();
  for (const { replica, instances } of reports) {
    const status = instances[instance];
    if (status === undefined) continue;
    const { view, active } = status;
    const key = `${view} ${active}`;
    const row = rows.get(key) ?? emptyRow(instance, status);
    rows.set(key, row);
    row.decided = Math.max(row.decided, status.decided);
    row.probation = Math.max(row.probation, status.probation);
    for (const complainer of status.complainers) row.complainers.add(complainer);
    row.at.push(replica);
  }
  return [...rows.values()].sort((a, b) => b.view - a.view);
}

function emptyRow(instance: number, { view, primary, active }: InstanceStatus): InstanceRow {
  return { instance, view, primary, active, decided: 0, probation: 0, complainers: new Set(), at: [] };
}

function isOfNote(
  { view, primary, active, complainers }: InstanceRow,
  n: number,
  opinions: number,
  answering: ReadonlySet<ReplicaId>,
): boolean {
  const isAway = primary !== null && !answering.has(primary);
  return placeOf(view, n) > 0 || !active || complainers.size > 0 || opinions > 1 || isAway;
}

function lineOf(
  row: InstanceRow,
  report: StatusReport,
  answering: ReadonlySet<ReplicaId>,
): (string | number)[] {
  const { instance, view, primary, decided, complainers, at } = row;
  const { n, instances } = report;
  const nameOf = (position: ReplicaId): number => memberAt(report, position);
  const namesOf = (positions: Iterable<ReplicaId>): string =>
    [...positions]
      .map(nameOf)
      .sort((a, b) => a - b)
      .join(", ");
  const composed = instances.length > 1;
  const name = composed ? (instance === n ? "O" : `D${nameOf(instance)}`) : "O";
  return [
    name,
    viewText(view, n),
    primary === null ? "none" : nameOf(primary),
    stateOf(row, composed && instance !== n, answering, nameOf),
    decided,
    namesOf(complainers) || "-",
    at.length === answering.size ? "all" : namesOf(at),
  ];
}

/** The number of a view within its configuration, from 0. */
function placeOf(view: number, n: number): number {
  return view - firstViewOf(configurationOf(view, n), n);
}

/** Shows a view as `configuration/number` once a new signer has been admitted (hybster.md 10.1). */
function viewText(view: number, n: number): string | number {
  const configuration = configurationOf(view, n);
  return configuration === 0 ? view : `${configuration}/${placeOf(view, n)}`;
}

function stateOf(
  { instance, primary, active, decided, probation }: InstanceRow,
  disseminates: boolean,
  answering: ReadonlySet<ReplicaId>,
  nameOf: (position: ReplicaId) => number,
): string {
  if (!active) return "changing views";
  if (disseminates && primary !== instance) return `replica ${nameOf(instance)} is away`;
  if (primary !== null && !answering.has(primary)) return `replica ${nameOf(primary)} does not answer`;
  return decided < probation ? `on probation, ${probation - decided} slots left` : "serving";
}
