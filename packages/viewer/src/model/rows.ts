import type { Recording } from "@destiny/simulator/recording/format";

/** More clients than this share one line. */
const CLIENT_LINES_MAX = 4;

/** A line of the diagram. */
export interface Row {
  readonly name: string;
  readonly remark: string;
  /** Null for a line of clients. */
  readonly replica: number | null;
  readonly isByzantine: boolean;
}

/** The lines from top to bottom, and the line of each party. Clients that do nothing in the window have no line. */
export function rowsOf({ header, events }: Recording): { rows: Row[]; rowOfParty: Int32Array } {
  const { parties, replicas } = header;
  const isActive = new Uint8Array(parties.length);
  for (const event of events) {
    isActive[event.party ?? 0] = 1;
    if (event.type === "message") isActive[event.to] = 1;
  }
  const clients = [...parties.keys()].filter((party) => party >= replicas && isActive[party] === 1);
  const rows: Row[] = [];
  const rowOfParty = new Int32Array(parties.length);
  const isShared = clients.length > CLIENT_LINES_MAX;
  if (isShared)
    rows.push({ name: `${clients.length} clients`, remark: "", replica: null, isByzantine: false });
  for (const party of [...(isShared ? [] : clients), ...Array(replicas).keys()]) {
    const { name = "", region = null, isByzantine = false } = parties[party] ?? {};
    const remark = isByzantine ? "Byzantine" : (region ?? "");
    rowOfParty[party] =
      rows.push({ name, remark, replica: party < replicas ? party : null, isByzantine }) - 1;
  }
  return { rows, rowOfParty };
}
