import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";

const LIBRARY = new URL("../../packages/destiny/dist/index.js", import.meta.url).href;
const IDS = [0, 1, 2];
/** The first run of the top level in a replica takes a port, which the trace and the copy then ask for too. */
const OPENS_PORT = `import { once } from "node:events";
  import { createServer } from "node:http";
  const server = createServer().listen(Number(process.env.OWN_PORT ?? 0), "127.0.0.1");
  await once(server, "listening");
  process.env.OWN_PORT ??= server.address().port;`;

test.for([false, true])(
  "an edit of the founding version runs at once, but beside a later version only after the upgrade (port: %s)",
  {
    timeout: 240_000,
  },
  async (hasPort) => {
    const folder = mkdtempSync(join(tmpdir(), "destiny-founding-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const module = join(folder, "shop.mjs");
    const write = (price: number, newest: number): void => {
      writeFileSync(join(folder, "price.mjs"), `export default ${price};`);
      writeFileSync(
        module,
        `import { defineService } from ${JSON.stringify(LIBRARY)};
      import price from "./price.mjs";
      ${hasPort ? OPENS_PORT : ""}
      const common = { name: "shop", initial: () => ({}), commands: { price: () => price } };
      const v1 = defineService(common);
      const v2 = defineService({ ...common, version: 2, previous: v1 });
      export default v${newest};`,
      );
    };
    write(1, 1);
    const cluster = await TestCluster.start({ replicas: 3, service: { name: "shop", version: "1" }, module });
    onTestFinished(() => cluster.close());
    const { local } = cluster;
    const restartWith = async (price: number, newest: number): Promise<void> => {
      await Promise.all(IDS.map((id) => local.stopReplica(id)));
      write(price, newest);
      await Promise.all(IDS.map((id) => local.startReplica(id)));
    };
    const url = `http://127.0.0.1:${local.genesis.replicas[0]?.http?.port}/call/price`;
    const call = async (): Promise<unknown> => (await fetch(url, { method: "POST" })).json();

    await restartWith(2, 1);
    expect(await call()).toBe(2);
    await restartWith(50, 2);
    expect(await call()).toBe(2);
    expect(await destiny("upgrade", "--program", module, "--dir", local.directory)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("modules that differ from the version in force"),
    });
    expect(await call()).toBe(50);
  },
);
