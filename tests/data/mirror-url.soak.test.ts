// The mirror and psql get the same URLs. The tests share one server, and run in their order.
import { writeFileSync } from "node:fs";
import { targetOf } from "@destiny/operator/mirror/target";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { PostgresCluster } from "../../lab/benchmarks/applications/postgres-cluster.ts";
import { startPostgresProxy } from "../support/postgres-proxy.ts";
import { until } from "../support/until.ts";

const QUESTION =
  "select case when ssl then 'TLS' else 'clear' end as way from pg_stat_ssl where pid = pg_backend_pid()";
let postgres: PostgresCluster;
beforeAll(async () => {
  postgres = await PostgresCluster.start([]);
}, 120_000);
afterAll(() => postgres?.stop());

async function wayOf(url: string): Promise<unknown> {
  const database = await targetOf(url).connect();
  return (await database.select(QUESTION).finally(() => database.close()))[0]?.["way"];
}

async function expectWays(ways: Record<string, string>, start = `${postgres.url}?`): Promise<void> {
  for (const [ending, way] of Object.entries(ways)) {
    const url = start + ending.replace("ROOT/", `sslrootcert=${postgres.folder}/0/`);
    const both = [wayOf(url), postgres.run("psql -XAtc", QUESTION, url)];
    expect(await Promise.all(both.map((each) => each.catch(() => "refused"))), ending).toEqual([way, way]);
  }
}

test("a server without TLS is refused if the URL or the environment demands TLS", async () => {
  await expectWays({ "": "clear", "sslmode=require": "refused", "sslmode=requir": "refused" });
  vi.stubEnv("PGSSLMODE", "require");
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(wayOf(postgres.url)).rejects.toThrow("does not support SSL");
});

test("a server with a private certificate", { timeout: 60_000 }, async () => {
  for (const name of ["server", "other"])
    await postgres.run(
      `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout 0/${name}.key -out 0/${name}.crt`,
    );
  for (const statement of ["alter system set ssl = on", "select pg_reload_conf()"])
    await postgres.sql(statement);
  await until("TLS is on", async () => (await postgres.sql(QUESTION)) === "TLS");
  await expectWays({
    "": "TLS",
    "sslmode=disable": "clear",
    "sslmode=allow": "clear",
    "sslmode=require": "TLS",
    "sslmode=require&ROOT/other.crt": "refused",
    "sslmode=verify-ca&ROOT/server.crt": "TLS",
    "sslmode=verify-full&ROOT/server.crt": "refused",
    "sslmode=verify-full&ROOT/server.crt&host=localhost&hostaddr=127.0.0.1": "TLS",
    "channel_binding=require": "refused",
  });
  await expect(wayOf(`${postgres.url}?sslrootcert=system`)).rejects.toThrow("sslrootcert=FILE");
});

test("an escaped password and channel binding", async () => {
  await postgres.sql("set password_encryption = 'scram-sha-256'; create user ann password 'a#+?ü'");
  await expectWays(
    { "": "TLS", "&sslmode=disable": "refused" },
    `postgresql://ann:a%23+%3F%C3%BC@${new URL(postgres.url).host}?dbname=postgres&channel_binding=require`,
  );
});

test("a file of passwords gives no warning, and a missing right is named", async () => {
  const url = `postgres://ann@${new URL(postgres.url).host}/postgres`;
  const file = `${postgres.folder}/pgpass`;
  vi.stubEnv("PGPASSFILE", file);
  onTestFinished(() => void vi.unstubAllEnvs());
  await expect(wayOf(url)).rejects.toThrow("asks for a password");
  writeFileSync(file, "127.0.0.1:*:postgres:ann:a#+?ü\n", { mode: 0o600 });
  await postgres.sql("revoke create on schema public from public");
  const warn = vi.spyOn(process, "emitWarning");
  const database = await targetOf(url).connect();
  await expect(database.run("create table t ()").finally(() => database.close())).rejects.toThrow(
    "grant usage, create",
  );
  expect(warn).not.toHaveBeenCalled();
  await expect(wayOf(`${url}?options=-csearch_path%3Dabsent`)).rejects.toThrow("(absent) has no schema");
});

test("a failover and a signal end a statement, and a long one goes on", { timeout: 60_000 }, async () => {
  const proxy = await startPostgresProxy(postgres.url);
  const stop = new AbortController();
  await postgres.sql("create schema a; create schema b");
  const lost = await targetOf(`${proxy.url}?options=-csearch_path%3Da`).connect();
  const stopped = await targetOf(`${proxy.url}?options=-csearch_path%3Db`).connect(stop.signal);
  proxy.failOver();
  const slow = await targetOf(proxy.url).connect();
  stop.abort();
  await Promise.all([
    expect(lost.begin()).rejects.toMatchObject({
      isTemporary: true,
      message: expect.stringContaining("failover"),
    }),
    expect(stopped.begin()).rejects.toThrow("stopped"),
    slow.run("select pg_sleep(7)"),
  ]);
  proxy.failOver();
  await Promise.all([lost, stopped, slow].map((each) => each.close()));
});

test("no parameter is ignored silently", () => {
  expect(targetOf(`${postgres.url}?sslmod=require`).ignored).toEqual(["sslmod"]);
  expect(() => targetOf(`${postgres.url}?service=reports`)).toThrow("does not support the parameter service");
});

test("no message has a password", () => {
  for (const url of ["postgres://u:secret@127.0.0.1/d", "postgresql://127.0.0.1/d?password=secret"])
    expect(targetOf(url).label).toBe("postgres://127.0.0.1/d");
  for (const wrong of [
    "postgres://u:1/secret@h/d",
    "postgres://u:secret/d",
    "mysql://u:secret@h",
    "host=h password=secret",
    "u:secret@h/d",
  ])
    expect(() => targetOf(wrong)).toThrow(/^--to takes a file(?!.*cret)/);
});
