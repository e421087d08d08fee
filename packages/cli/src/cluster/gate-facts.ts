import { quoteName } from "@destiny/node/genesis/client-names";
import type { GateAccount, GateStatus } from "@destiny/node/observability/gate-status";
import type { StatusReport } from "@destiny/node/observability/status-report";

type Names = Readonly<Record<string, string>>;
type NamedAccount = GateAccount & { readonly name: string | undefined };

interface NamedGate extends GateStatus {
  readonly accounts: readonly NamedAccount[];
}

/** A replica's admission control, with the names that the epoch gives to keys. */
export function namedGateOf({ gate }: StatusReport, names: Names = {}): NamedGate | undefined {
  return (
    gate && { ...gate, accounts: gate.accounts.map((each) => ({ ...each, name: names[each.key ?? ""] })) }
  );
}

/** Sentences about the replicas that make calls wait, or have lately refused some. */
export function gateRemarksOf(reports: readonly StatusReport[], names?: Names): string[] {
  return reports.flatMap((report) => {
    const gate = namedGateOf(report, names);
    if (gate === undefined) return [];
    const subject = `The gate of replica ${report.member}`;
    const waiting = listOf(gate, "waiting");
    const refused = listOf(gate, "refused");
    const sessions = gate.waiting === 1 ? "1 session waits" : `${gate.waiting} sessions wait`;
    return [
      waiting && `${subject} is full, and ${sessions} for a place: ${waiting}.`,
      refused && `${subject} has refused calls with OVERLOADED in the last two minutes: ${refused}.`,
    ].filter((line) => line !== "");
  });
}

function listOf({ accounts }: NamedGate, count: "waiting" | "refused"): string {
  return accounts.flatMap((each) => (each[count] > 0 ? `${describe(each)} (${each[count]})` : [])).join(", ");
}

function describe({ organisation, name, key = "" }: NamedAccount): string {
  if (organisation !== undefined) return `users of ${quoteName(organisation)}`;
  return name === undefined ? `key ${key.slice(0, 16)}…` : `client ${quoteName(name)}`;
}
