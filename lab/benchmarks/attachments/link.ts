import { openAsBlob } from "node:fs";
import { fetchStatuses } from "@destiny/cli/cluster/statuses";
import { initCluster } from "@destiny/operator/init/init-cluster";
import { connect } from "destiny";
import { millisOf, rounded } from "../cluster/statistics.ts";
import { ADDRESS_TEMPLATE, Hosts } from "../links/hosts.ts";
import files from "./service.ts";
import { MAIN, type Options, PROGRAM, randomIds, until, writeContent } from "./setup.ts";

const REPLICAS = 4;
const CALL_PAUSE_MILLIS = 100;

/** An upload to replicas behind limited links, and its download, beside ten commands a second. */
export async function measureLink({ megabytes, mbit }: Options): Promise<object> {
  const hosts = new Hosts(REPLICAS, mbit);
  const plan = {
    replicas: REPLICAS,
    protocol: "dqpbft",
    directory: "cluster",
    hostTemplate: ADDRESS_TEMPLATE,
  };
  const { genesis } = await initCluster(plan, () => undefined);
  for (const id of hosts.addresses.keys())
    hosts.start(id, [
      process.execPath,
      MAIN,
      "start",
      "--config",
      `cluster/replica-${id}`,
      "--program",
      PROGRAM,
    ]);
  await until("the replicas are linked", async () =>
    (await fetchStatuses(genesis)).every((status) => status?.links.length === REPLICAS - 1),
  );
  const db = await connect("cluster");
  const blob = await openAsBlob(writeContent(megabytes));
  const call = (): Promise<number> => millisOf(() => files(db).note(randomIds(1)));
  const besideCalls = async (transfer: Promise<unknown>): Promise<object> => {
    const calls: Promise<number>[] = [];
    const timer = setInterval(() => calls.push(call()), CALL_PAUSE_MILLIS);
    const seconds = (await millisOf(() => transfer)) / 1_000;
    clearInterval(timer);
    const sorted = (await Promise.all(calls)).sort((one, other) => one - other);
    const p99 = sorted[Math.ceil(0.99 * sorted.length) - 1] ?? Number.NaN;
    return { mbit: rounded((8 * megabytes) / seconds), calls: calls.length, p99Millis: rounded(p99) };
  };
  await call();
  const file = db.upload(blob, { plain: true });
  const upload = await besideCalls(file);
  await files(db).keep([await file]);
  const download = await besideCalls(db.download(await file).save("copy"));
  hosts.expectRunning();
  return { upload, download };
}
