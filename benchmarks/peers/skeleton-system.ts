import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createReplicaCertificate } from "@destiny/node/identity/certificates";
import { VALUE_BYTES } from "../cluster/clients.ts";
import { SkeletonClients } from "../skeleton/clients.ts";
import { type Plan, REPLICAS } from "../skeleton/common.ts";
import type { Load } from "./loads.ts";
import { answersWithin, type Figures, LEAD_IN_MILLIS, measure, type System } from "./turn.ts";

/** The skeleton has little code, which V8 has compiled after this time. */
const WARMUP_SECONDS_MAX = 4;

/** The skeleton (../skeleton/main.ts). Its servers know the size of the requests, so each load gets new servers. */
export class SkeletonSystem implements System {
  readonly #warmupSeconds: number;
  readonly #servers: ChildProcess[] = [];
  #running: { readonly load: Load; readonly folder: string; readonly ports: number[] } | undefined;

  constructor(warmupSeconds: number) {
    this.#warmupSeconds = Math.min(warmupSeconds, WARMUP_SECONDS_MAX);
    process.on("exit", () => this.stop());
  }

  takes({ way }: Load): boolean {
    return way === "keys";
  }

  async turn(load: Load, seconds: number): Promise<Figures> {
    const isNew = this.#running?.load !== load;
    if (isNew) await this.#start(load);
    const latencies: number[] = [];
    const sizes = { ...load, valueBytes: VALUE_BYTES };
    const clients = new SkeletonClients(this.#running?.ports[0] ?? 0, sizes, (each) => latencies.push(each));
    try {
      await sleep(LEAD_IN_MILLIS + (isNew ? this.#warmupSeconds * 1_000 : 0));
      const pids = this.#servers.map(({ pid }) => pid ?? 0);
      return await measure(load, pids, () => answersWithin(seconds, latencies));
    } finally {
      clients.close();
    }
  }

  stop(): void {
    for (const server of this.#servers.splice(0)) server.kill("SIGKILL");
    if (this.#running !== undefined) rmSync(this.#running.folder, { recursive: true, force: true });
    this.#running = undefined;
  }

  /** Starts the signers, then the backups, then the coordinator. */
  async #start(load: Load): Promise<void> {
    this.stop();
    const folder = mkdtempSync(join(tmpdir(), "destiny-skeleton-"));
    const ports: number[] = [];
    this.#running = { load, folder, ports };
    const subject = { replica: 0, cluster: "skeleton", hosts: ["127.0.0.1"] };
    const { certPem: cert, keyPem: key } = await createReplicaCertificate(subject);
    const shared = { ...load, valueBytes: VALUE_BYTES, folder, ports, tls: { cert, key } };
    for (const role of ["signer", "replica"] as const) {
      for (let id = REPLICAS - 1; id >= 0; id -= 1) {
        const server = fork(new URL("../skeleton/main.ts", import.meta.url));
        this.#servers.push(server);
        server.send({ ...shared, role, id } satisfies Plan);
        const [port] = await Promise.race([once(server, "message"), once(server, "exit")]);
        if (!server.connected) throw new Error(`the skeleton's ${role} ${id} did not start`);
        ports[id] = port as number;
      }
    }
  }
}
