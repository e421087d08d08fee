import { median, numberText } from "../cluster/statistics.ts";
import type { PeersRecord, Table } from "../peers/record.ts";

const ROWS = [
  { title: "one write alone", load: "1x1", figure: "p50" },
  { title: "writes of 64 clients", load: "64x1", figure: "throughput" },
  { title: "writes on 4 connections, 16 at a time on each", load: "connect-4x16", figure: "throughput" },
  { title: "reads from a replica's HTTP port, 64 connections", load: "get-64", figure: "throughput" },
] as const;

/** The README's table. All its figures are of one run, so they can be compared. */
export function readmeTable({ turns }: PeersRecord): Table {
  const rows = ROWS.map(({ title, load, figure }) => {
    const cellOf = (system: string): string => {
      const own = turns.filter((turn) => turn.load === load && turn.system === system);
      if (own.length === 0) return "not measured";
      return numberText(median(own.map((turn) => turn[figure]))) + (figure === "p50" ? " ms" : "/s");
    };
    return [title, ...["dqpbft", "destiny", "etcd"].map(cellOf)];
  });
  return [["Load", "`dqpbft`, 4 replicas", "`destiny`, 3 replicas", "etcd, 3 members"], rows];
}
