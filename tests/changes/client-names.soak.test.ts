import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startCluster, testId, testService } from "destiny/testing";
import { expect, test } from "vitest";
import { followAndAudit } from "../support/clusters/audited.ts";
import { destiny } from "../support/command.ts";
import service from "../support/services/names-service.ts";
import { until } from "../support/until.ts";

const program = join(import.meta.dirname, "../support/services/names-service.ts");
const ALICE = testId("alice");
const BOB = testId("bob");
const CAROL = testId("carol");
const names = { acme: ["alice"] };

test("testService gives client() the id and name that it has in a cluster, and as() its text", async () => {
  const tested = testService(service, { names });
  expect(await tested.client("alice").who()).toEqual([ALICE, "acme"]);
  expect(await tested.client("bob").who()).toEqual([BOB, BOB]);
  await tested.client("alice").repeat();
  await tested.client("bob").finish();
  tested.advance(200);
  expect(await tested.client("bob").recorded()).toEqual([ALICE, "acme"]);
});

test.each([[["alice"]], [{ alice: "acme" }], [null]])(
  "testService refuses %j as the option names",
  (given) => {
    expect(() => testService(service, { names: given as never })).toThrow(
      "must list the clients of each name",
    );
  },
);

test("after a key is replaced, the new key, the old key's scheduled command, an audit and a restore have its name", async () => {
  await using cluster = await startCluster({ program, names, clients: ["alice", "bob"] });
  const pathOf = (name: string): string => join(cluster.directory, "..", name);
  const run = async (args: string[], directory = cluster.directory): Promise<string> => {
    const { code, stdout, stderr } = await destiny(...args, "--dir", directory);
    expect(code, stdout + stderr).toBe(0);
    return stdout;
  };
  const alice = service(await cluster.client("alice"));
  expect(await alice.who()).toEqual([ALICE, "acme"]);
  expect(await service(await cluster.client("bob")).who()).toEqual([BOB, BOB]);
  await alice.repeat();

  const shown = await run(["clients", "add", CAROL, cluster.db.id, "--as", "acme", "--only"]);
  expect(shown).toContain(`client ${CAROL} gets the existing name "acme"`);
  expect(shown).toContain(`client ${ALICE} "acme" is removed`);
  const carol = service(await cluster.client("carol"));
  expect(await carol.finish()).toBe("acme");
  await until("the scheduled command has run", async () => (await carol.recorded()).length > 0);
  expect(await carol.recorded()).toEqual([ALICE, "acme"]);

  const [list] = await Promise.all([run(["clients", "list"]), run(["export", "--out", pathOf("backup")])]);
  expect(list).toContain(`\n${CAROL} "acme"\n`);
  const { changes } = await followAndAudit(cluster.directory, "--program", program);
  expect(changes.map(({ isExecuted }) => isExecuted)).toEqual([true]);

  writeFileSync(pathOf("list"), `${list}birch ${BOB}\n`);
  const printed = await run(
    [
      "init",
      "--cluster",
      cluster.directory,
      "--from",
      pathOf("backup"),
      "--program",
      program,
      "--clients",
      pathOf("list"),
      "--named",
    ],
    pathOf("restored"),
  );
  const { admission } = JSON.parse(readFileSync(pathOf("restored/genesis.json"), "utf8"));
  expect(admission.names).toEqual({
    [ALICE]: "acme",
    [BOB]: "birch",
    [CAROL]: "acme",
    [cluster.db.id]: "acme",
  });
  expect(printed).toContain(`${BOB} "birch"`);
  expect(admission.clients).not.toContain(ALICE);
});
