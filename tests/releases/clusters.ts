// The clusters among the samples, and how each comes to this version.
import { readFileSync, writeFileSync } from "node:fs";
import { programOf, type Samples, withCluster, withSigner } from "../support/releases/samples.ts";
import { checkBooks, checkDepot, checkMarket, checkTenders } from "./contents/present-services.ts";
import { Scene } from "./contents/scene.ts";
import * as stores from "./contents/stores.ts";
import * as upgraded from "./contents/upgraded-services.ts";

/** A cluster among the samples. Paths are relative to the samples' folder. */
export interface SampleCluster {
  readonly version: string;
  readonly name: string;
  readonly check: (scene: Scene) => Promise<void>;
  readonly program?: string;
  /** The edit by which a user makes the next version of a service with earlier rules. `$next` stands for its new members. */
  readonly next?: { readonly version: number; readonly from: string | RegExp; readonly to: string };
  /** Whether the cluster needs no migration. */
  readonly opensDirectly?: true;
  /** Whether its export has hashed collections. */
  readonly exportNeedsBridge?: true;
  /** The folder of an external signer. */
  readonly signer?: string;
  /** The administrators' keys and the submitting key, if the cluster's folder lacks them. */
  readonly keys?: { readonly admins: readonly string[]; readonly client: string };
}

const afterName = { version: 2, from: /name: "\w+",/, to: "$& $next," };
const exported = (definition: string): string =>
  `export default defineService({ ...${definition}, $next });\n`;
const keysOf = (admins: readonly string[], client: string) => ({
  admins: admins.map((name) => `keys/${name}/admin.key`),
  client: `keys/${client}/client.key`,
});

export const CLUSTERS: readonly SampleCluster[] = [
  { version: "0.1.0", name: "destiny-3", check: stores.checkStore1 },
  { version: "0.1.0", name: "dqpbft-4", check: stores.checkStore1 },
  { version: "0.2.0", name: "kv-destiny-3", check: stores.checkStore2 },
  {
    version: "0.2.0",
    name: "tally-destiny-3",
    check: upgraded.checkPlain,
    program: "plain.mjs",
    next: afterName,
  },
  {
    version: "0.2.0",
    name: "shelves-dqpbft-4",
    check: upgraded.checkShelves,
    program: "shelves.mjs",
    next: { version: 4, from: "version: 3", to: "$next" },
  },
  { version: "0.3.0", name: "kv-dqpbft-4", check: stores.checkStore3 },
  {
    version: "0.3.0",
    name: "reminders-destiny-3",
    check: upgraded.checkReminders,
    program: "reminders.mjs",
    next: { version: 3, from: /export const first.*/s, to: exported("definition(100)") },
    exportNeedsBridge: true,
  },
  { version: "0.4.0", name: "kv-dqpbft-4", check: stores.checkStore4 },
  {
    version: "0.4.0",
    name: "tasks-destiny-3",
    check: upgraded.checkTasks,
    program: "tasks.mjs",
    next: { version: 4, from: /const finer.*/s, to: exported("definition(3600, { byOwner, byEffort })") },
    exportNeedsBridge: true,
    signer: "tasks-signer-2",
  },
  { version: "0.5.0", name: "kv-dqpbft-4", check: stores.checkStore5 },
  {
    version: "0.5.0",
    name: "orders-destiny-3",
    check: upgraded.checkOrders,
    program: "orders.mjs",
    next: { version: 2, from: /export default.*/s, to: exported("definition(fees.feeOf)") },
    exportNeedsBridge: true,
  },
  { version: "0.6.0", name: "kv-dqpbft-4", check: stores.checkStore6 },
  {
    version: "0.6.0",
    name: "lots-destiny-3",
    check: upgraded.checkLots,
    program: "lots.mjs",
    next: { version: 2, from: 'rules: "0.6"', to: "$next" },
    exportNeedsBridge: true,
  },
  { version: "0.7.0", name: "books-destiny-3", check: checkBooks, program: "versions/books-2.json" },
  {
    version: "0.7.0",
    name: "stock-dqpbft-4",
    check: upgraded.checkStock,
    program: "stock-2.mjs",
    exportNeedsBridge: true,
  },
  {
    version: "0.8.0",
    name: "tenders-dqpbft-4",
    check: checkTenders,
    program: "versions/tenders-3.json",
    keys: keysOf(["birch", "cedar", "elm"], "fir"),
  },
  { version: "0.8.0", name: "depot-destiny-3", check: checkDepot, program: "versions/depot-2.json" },
  { version: "0.9.0", name: "kv-destiny-5", check: stores.checkStore9, opensDirectly: true },
  {
    version: "0.9.0",
    name: "market-dqpbft-4",
    check: checkMarket,
    program: "versions/market-2.json",
    opensDirectly: true,
  },
  {
    version: "0.9.0",
    name: "poll-dqpbft-4",
    check: upgraded.checkSmall("poll.mjs"),
    program: "poll.mjs",
    opensDirectly: true,
  },
  {
    version: "0.9.0",
    name: "shelf-destiny-3",
    check: upgraded.checkSmall("shelf.mjs"),
    program: "shelf.mjs",
    next: afterName,
    exportNeedsBridge: true,
  },
  {
    version: "0.9.0",
    name: "tally-destiny-3",
    check: upgraded.checkSmall("tally.mjs"),
    program: "tally.mjs",
    next: afterName,
  },
];

/** The cluster of this version and name. */
export function clusterNamed(version: string, name: string): SampleCluster {
  const found = CLUSTERS.find((each) => each.version === version && each.name === name);
  if (found === undefined) throw new Error(`${version} has no sample ${name}`);
  return found;
}

/** The name of the cluster's service, or "kv". Its export and its history are named after it. */
export function shortNameOf({ name }: SampleCluster): string {
  return name.replace(/-.*/, "");
}

/** The options of `destiny migrate` that name the programs. Writes the next program. */
export function programOptionsOf({ at }: Samples, cluster: SampleCluster): string[] {
  const { program, next } = cluster;
  if (program === undefined || next === undefined) return programOf(program && at(program));
  const members = `version: ${next.version}, rules: "0.7", fromPrevious: "unchanged"`;
  const file = at(`${shortNameOf(cluster)}.next.mjs`);
  writeFileSync(
    file,
    readFileSync(at(program), "utf8").replace(next.from, next.to.replace("$next", members)),
  );
  return ["--program", at(program), "--next", file];
}

/** The options that name the keys with which the cluster is changed. */
export function keyOptionsOf({ at }: Samples, { keys }: SampleCluster): string[] {
  if (keys === undefined) return [];
  return [...keys.admins.flatMap((key) => ["--key", at(key)]), "--client-key", at(keys.client)];
}

/** The program that a migrated cluster in `directory` runs. */
function migratedProgramOf({ at }: Samples, cluster: SampleCluster, directory: string): string | undefined {
  const { program, next } = cluster;
  if (next === undefined) return program && at(program);
  return `${directory}/versions/${shortNameOf(cluster)}-${next.version}.json`;
}

/** Where a cluster's data is: in the original, in its migrated copy, or in a cluster that was made of its export. */
interface Place {
  readonly directory: string;
  readonly program?: string | undefined;
  readonly isRestored?: boolean;
}

/** Starts a cluster with this version, and compares it with what the sample held. */
export async function checkCluster(samples: Samples, cluster: SampleCluster, place: Place): Promise<void> {
  const { directory, program = migratedProgramOf(samples, cluster, directory), isRestored = false } = place;
  const signer =
    cluster.signer === undefined || isRestored ? undefined : samples.at(`migrated/${cluster.signer}`);
  await withSigner(signer, () =>
    withCluster(directory, program, async () => {
      await using scene = new Scene(samples, cluster.name, directory, isRestored);
      await cluster.check(scene);
    }),
  );
}
