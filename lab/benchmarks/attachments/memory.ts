import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { openAsBlob, readFileSync, writeFileSync } from "node:fs";
import { type Attachment, connect } from "destiny";
import { memoryOf } from "../state/linux-counters.ts";
import files from "./service.ts";
import { MAIN, type Options, randomIds, startCluster, until, writeContent } from "./setup.ts";

const LABEL = { entry: "1", readers: [{ organisation: "acme" }] };
const KEY = "acme.key";
const SEALING_KEY = "cluster/sealing/acme.key";

/** How far one upload and one download raise the peak memory of processes that have made only a call before. */
export async function measureMemory(
  { megabytes }: Options,
  isSealed: boolean,
  usesGateway: boolean,
): Promise<object> {
  const id = String(execFileSync(process.execPath, [MAIN, "key", "new", KEY], { stdio: "pipe" })).trim();
  const cluster = await startCluster("cluster", { clientNames: { [id]: "acme" }, drawsSealingKeys: true });
  const db = await connect("cluster", { key: KEY, sealingKey: SEALING_KEY });
  const path = writeContent(megabytes);
  const gateway = usesGateway ? await startGateway() : undefined;
  const keep = (file: Attachment) =>
    isSealed ? files(db).keepSealed(file as never) : files(db).keep([file]);
  await files(db).note(randomIds(1));
  const rises = [gateway ?? process, ...cluster.processes.values()].map(({ pid }) => watchRise(pid));
  if (gateway === undefined) {
    const blob = await openAsBlob(path);
    const file = await (isSealed
      ? db.upload(blob, { seal: { as: "file", ...LABEL } })
      : db.upload(blob, { plain: true }));
    await keep(file);
    await db.download(file).save("copy");
  } else {
    const seal = isSealed ? queryOf({ seal: { name: "file", ...LABEL } }) : "";
    const posted = await ask(`${gateway.url}/attachments${seal}`, {
      method: "POST",
      body: readFileSync(path),
    });
    const { attachment, ...rest } = JSON.parse(String(posted)) as Attachment;
    await keep({ attachment, ...rest });
    writeFileSync("copy", await ask(`${gateway.url}/attachments/${attachment}${queryOf(rest)}`));
  }
  const [sender, ...replicasMB] = rises.map((rise) => rise());
  if (!readFileSync("copy").equals(readFileSync(path)))
    throw new Error("the download differs from the upload");
  await cluster.stop();
  return { [usesGateway ? "gatewayMB" : "clientMB"]: sender, replicasMB };
}

/** The rise counts from the lowest earlier value, because a process frees the garbage of its start at some time. */
function watchRise(pid: number): () => number {
  let lowest = Number.POSITIVE_INFINITY;
  let rise = 0;
  const sample = (): number => {
    const { residentMB, peakMB } = memoryOf(pid);
    rise = Math.max(rise, peakMB - lowest);
    lowest = Math.min(lowest, residentMB);
    // This resets the peak.
    writeFileSync(`/proc/${pid}/clear_refs`, "5");
    return rise;
  };
  sample();
  const timer = setInterval(sample, 200);
  return () => {
    clearInterval(timer);
    return sample();
  };
}

function queryOf(members: object): string {
  const textOf = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value));
  return `?${Object.entries(members)
    .map(([name, value]) => `${name}=${encodeURIComponent(textOf(value))}`)
    .join("&")}`;
}

async function ask(url: string, request?: RequestInit): Promise<Buffer> {
  const response = await fetch(url, request);
  if (!response.ok) throw new Error(await response.text());
  return Buffer.from(await response.arrayBuffer());
}

async function startGateway(): Promise<{ pid: number; url: string }> {
  const line = `gateway --dir cluster --key ${KEY} --sealing-key ${SEALING_KEY} --without-token --listen 127.0.0.1:0`;
  const child = spawn(process.execPath, [MAIN, ...line.split(" ")], { stdio: ["ignore", "pipe", "ignore"] });
  process.once("exit", () => child.kill("SIGKILL"));
  const url = /http:\S+/.exec(
    String(await Promise.race([once(child.stdout, "data"), once(child, "exit")])),
  )?.[0];
  if (url === undefined) throw new Error("the gateway has not started");
  await until("the gateway is ready", async () => (await fetch(`${url}/readyz`)).ok);
  return { pid: child.pid ?? 0, url };
}
