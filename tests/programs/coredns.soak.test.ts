import { Resolver } from "node:dns/promises";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Etcd3 } from "etcd3";
import { expect, onTestFinished, test } from "vitest";
import { needs, serve, serveEtcd, startCluster, versionsOf } from "../support/etcd/programs.ts";
import { freeAddress } from "../support/free-address.ts";
import { until } from "../support/until.ts";

test.for(versionsOf("coredns", "-version"))(
  "CoreDNS %s resolves names from the store, until their lease ends",
  async ([, path], { skip }) => {
    needs({ skip }, "coredns");
    const cluster = await startCluster();
    const hosts = await freeAddress();
    const dns = await freeAddress();
    await serveEtcd(cluster, hosts);
    const client = new Etcd3({ hosts });
    onTestFinished(() => client.close());
    const { ID } = await client.leaseClient.leaseGrant({ TTL: 600 });
    await client.put("/skydns/test/shop/web/a").value('{"host":"192.0.2.1","port":8080}');
    await client.put("/skydns/test/shop/web/b").value('{"host":"192.0.2.2","port":8081}').lease(ID);
    const { directory } = cluster.local;
    const lines = [
      `shop.test:${dns.split(":")[1]} {`,
      "bind 127.0.0.1",
      "errors",
      "etcd {",
      `endpoint http://${hosts}`,
      "}",
      "}",
    ];
    writeFileSync(join(directory, "Corefile"), lines.join("\n"));
    serve(directory, path);
    const resolver = new Resolver();
    resolver.setServers([dns]);
    await until("CoreDNS answers", async () => (await resolver.resolve4("web.shop.test")).length > 0);

    expect((await resolver.resolve4("web.shop.test")).sort()).toEqual(["192.0.2.1", "192.0.2.2"]);
    expect(await resolver.resolveSrv("b.web.shop.test")).toMatchObject([{ port: 8081 }]);
    await client.leaseClient.leaseRevoke({ ID });
    expect(await resolver.resolve4("web.shop.test")).toEqual(["192.0.2.1"]);
    await expect(resolver.resolve4("b.web.shop.test")).rejects.toThrow("ENOTFOUND");
  },
);
