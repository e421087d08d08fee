import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClientKey } from "@destiny/node/configuration/key-files";
import { type Connection, connect } from "destiny";
import { Command } from "../command.ts";
import invoices, { INVOICES_FILE } from "../services/invoices-service.ts";
import { until } from "../until.ts";

/** What `destiny up --json` prints, and the calls of a client with the name `bank`. */
export interface InvoicesCluster {
  readonly page: string;
  readonly directory: string;
  readonly replicas: readonly { readonly http: string }[];
  readonly db: Connection;
  readonly bank: ReturnType<typeof invoices>;
}

/** Runs `destiny up` with the service of invoices until `use` ends. */
export async function withInvoices(use: (cluster: InvoicesCluster) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "destiny-invoices-"));
  const key = join(folder, "bank.key");
  const clients = join(folder, "clients");
  writeFileSync(clients, `bank ${createClientKey(key)}\n`);
  const up = new Command([
    "up",
    "--json",
    "--dir",
    join(folder, "cluster"),
    "-n",
    "3",
    "--protocol",
    "destiny",
    "--program",
    INVOICES_FILE,
    "--clients",
    clients,
    "--named",
    "--no-relay-only",
  ]);
  try {
    await until(
      "the cluster is up",
      () => {
        if (up.child.exitCode !== null) throw new Error(up.stderr);
        return up.stdout.endsWith("}\n");
      },
      150_000,
    );
    const cluster = JSON.parse(up.stdout);
    // The page shows the data of replica 0, and a client watches at its coordinator.
    const db = await connect(cluster.directory, { key, coordinator: 0 });
    await use({ ...cluster, db, bank: invoices(db) }).finally(() => db.close());
  } finally {
    await up.interrupt();
    rmSync(folder, { recursive: true });
  }
}
