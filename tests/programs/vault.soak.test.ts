// Vault, with the defaults of its storage for etcd, on `destiny gateway --etcd`.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { needs, serve, serveEtcd, startCluster } from "../support/etcd/programs.ts";
import { freeAddress } from "../support/free-address.ts";
import { until } from "../support/until.ts";

test("Vault writes secrets while either of its two gateways is down", { timeout: 600_000 }, async ({
  skip,
}) => {
  needs({ skip }, "vault");
  const cluster = await startCluster();
  const api = await freeAddress();
  const addresses = [await freeAddress(), await freeAddress()];
  const urls = addresses.map((address) => `http://${address}`).join();
  const start = (address: string) => serveEtcd(cluster, address);
  const gateways = await Promise.all(addresses.map(start));
  const settings = [
    `storage "etcd" { address = "${urls}" }`,
    `listener "tcp" { address = "${api}", tls_disable = true }`,
    "disable_mlock = true",
  ];
  writeFileSync(join(cluster.local.directory, "vault.hcl"), settings.join("\n"));
  const vault = serve(cluster.local.directory, "vault", "server", "-config=vault.hcl");
  await until("Vault listens", () => vault.output.includes("server started"));
  const post = (path: string, body: string, token = ""): Promise<Response> =>
    fetch(`http://${api}/v1/${path}`, { method: "POST", body, headers: { "X-Vault-Token": token } });
  const made = JSON.parse(await (await post("sys/init", '{"secret_shares":1,"secret_threshold":1}')).text());
  expect((await post("sys/unseal", JSON.stringify({ key: made.keys[0] }))).ok).toBe(true);
  for (const [index, address] of addresses.entries()) {
    gateways[index]?.command.child.kill("SIGKILL");
    await gateways[index]?.command.end();
    await until(
      "Vault writes",
      async () => (await post(`cubbyhole/${index}`, '{"a":"b"}', made.root_token)).ok,
    );
    await start(address);
  }
});
