// A consortium's second year, with the packed file and the manual's commands.
import pg from "pg";
import { expect, onTestFinished, test } from "vitest";
import { PostgresCluster } from "../../lab/benchmarks/applications/postgres-cluster.ts";
import { TestProvider } from "../support/browsers/identity-provider.ts";
import { checkClaims, fileClaims } from "../support/second-year/claims.ts";
import { Consortium } from "../support/second-year/consortium.ts";
import { type Employee, hire, openOffice, PAGE } from "../support/second-year/employees.ts";
import { CHANGES, editRegistry, writeRegistry } from "../support/second-year/registry.ts";
import { until } from "../support/until.ts";

const ROWS = 200_000;
const VERSIONS = Object.keys(CHANGES).map((change) => [change]);
const HANG_MILLIS = 3_600_000;
const AS_AUDITOR = "--connect bolt/client.json --key bolt-server/auditor.key";

test("no call fails through new versions, a fifth organisation, a departure and a lost server", {
  timeout: HANG_MILLIS,
}, async () => {
  const consortium = new Consortium();
  const [postgres, provider] = await Promise.all([PostgresCluster.start([]), TestProvider.start(PAGE)]);
  const reports = new pg.Pool({ connectionString: postgres.url }).on("error", () => undefined);
  onTestFinished(async () => {
    await reports.end();
    postgres.stop();
    provider.close();
  });
  const employees = new Set<Employee>();
  const step = (name: string, action: () => Promise<unknown>) => observe(name, employees, action);
  const hireAt = async (organisation: string, name: string): Promise<Employee> => {
    const employee = await hire(await openOffice(consortium, provider, organisation), name, "index");
    employees.add(employee);
    return employee;
  };

  await step("founding", () => found(consortium, postgres.url));
  const leaver = await hireAt("acme", "Ada");
  const page = await hire(await openOffice(consortium, provider, "bolt"), "Bob", "browser");
  employees.add(page);
  await step("import", () => consortium.type("import parcels.csv --command load --dir bolt"));
  await addAnalystsWork(reports);
  await step("sealed values and attachments", () => fileClaims(consortium));

  for (const [index, changes] of VERSIONS.entries())
    await step(changes.join(", "), () => release(consortium, index + 2, changes));
  expect(page.lastResult).toBe("FEE 2");
  await step("a fifth organisation", () => admit(consortium, "eden").then(() => hireAt("eden", "Eve")));
  await checkStreams(leaver);
  employees.delete(leaver);
  await step("a founder's departure", () => retireFirst(consortium, leaver));
  await step("a lost server", () => replaceServer(consortium, "cora"));
  await step("a rolling restart", () => consortium.restartInTurn());
  await step("an erasure", () => checkClaims(consortium));

  await Promise.all([...employees].map(checkStreams));
  const registered = [leaver, ...employees].flatMap((each) => each.registered).length;
  await checkMirror(consortium, reports, ROWS + registered);
  await checkAudit(consortium);
});

/** Runs an action, lets each employee make two more calls, and prints the longest wait. */
async function observe(
  name: string,
  employees: Set<Employee>,
  action: () => Promise<unknown>,
): Promise<void> {
  const began = performance.now();
  await action();
  let longest = 0;
  for (const employee of employees) {
    const count = employee.registered.length + 2;
    await until("calls go on", () => employee.registered.length >= count || employee.failures.length > 0);
    expect(employee.failures, name).toEqual([]);
    longest = Math.max(longest, employee.longestMillis);
    employee.longestMillis = 0;
  }
  const seconds = ((performance.now() - began) / 1000).toFixed(0);
  process.stdout.write(`${name}: ${seconds} s, longest wait ${(longest / 1000).toFixed(1)} s\n`);
}

async function found(consortium: Consortium, databaseUrl: string): Promise<void> {
  await consortium.install();
  writeRegistry(consortium.project, ROWS);
  await consortium.type("build registry.js");
  await consortium.found(["acme", "bolt", "cora", "dune"]);
  consortium.start("follower", `follow ${AS_AUDITOR} --out history`);
  consortium.start("mirror", `mirror ${AS_AUDITOR} --allow-code approved --to ${databaseUrl}`);
}

async function addAnalystsWork(reports: pg.Pool): Promise<void> {
  await until(
    "the mirror has rows",
    async () => (await reports.query("select from parcels where _key = 'p7'")).rowCount === 1,
  );
  await reports.query(`
    create view holdings as select owner, count(*) from parcels group by owner;
    create index parcels_by_seal on parcels (seal);
    create table notes (parcel text references parcels on delete cascade, note text);
    insert into notes values ('p7', 'checked')`);
}

async function release(consortium: Consortium, version: number, changes: readonly string[]): Promise<void> {
  editRegistry(consortium.project, version, changes);
  await consortium.type("build registry.js");
  consortium.program = `versions/registry-${version}.json`;
  await consortium.restartInTurn();
  await consortium.agree(`upgrade --program ${consortium.program}`, `--program ${consortium.program}`);
}

async function admit(consortium: Consortium, name: string): Promise<void> {
  await consortium.drawKeys(name, `--cluster bolt/client.json --organisation ${name} --keys-dir ${name}`);
  consortium.startReplica(name);
  await consortium.agree(`organisations admit ${name}/${name}.card.json`);
  consortium.members.push(name);
  consortium.copy("bolt/client.json", `${name}/client.json`);
  await consortium.untilReady(name);
}

/** The first founder runs the primary, and approves nothing. */
async function retireFirst(consortium: Consortium, employee: Employee): Promise<void> {
  consortium.copy("acme-server/auditor.key", "acme/auditor.key");
  await consortium.agree("organisations retire acme");
  consortium.members.shift();
  await until("the founder's replica has ended", () => !consortium.isRunning("acme"));
  await expect(employee.work()).rejects.toMatchObject({ code: "BAD_CERTIFICATE" });
  await consortium.type("admins --threshold 1 --dir bolt --out draft.json");
  const attempts = {
    'call count "Ada"': /admit/,
    "export --out stolen.export": /admit|administrator/,
    "follow --once --key acme/auditor.key --out stolen": /admit|auditor/,
    "users revoke Bob": /issu/,
    "approve draft.json": /administrator/,
  };
  for (const [line, reason] of Object.entries(attempts)) {
    const output = await consortium.type(`${line} --dir acme`).then(
      () => "success",
      ({ message }: Error) => message.slice(message.indexOf("\n")),
    );
    expect.soft(output, line).toMatch(reason);
  }
  await consortium.stop("gateway of acme");
}

async function replaceServer(consortium: Consortium, name: string): Promise<void> {
  await consortium.stop(name, "SIGKILL");
  await consortium.drawKeys(name, "--cluster bolt/client.json");
  consortium.startReplica(name);
  await consortium.agree(`replace ${consortium.members.indexOf(name) + 1} ${name}-server/member.json`);
  await consortium.untilReady(name);
}

async function checkStreams(employee: Employee): Promise<void> {
  await employee.stop();
  const { registered } = employee;
  await expect
    .poll(() => employee)
    .toMatchObject({ failures: [], events: registered, liveCount: registered.length });
}

async function checkMirror(consortium: Consortium, reports: pg.Pool, count: number): Promise<void> {
  const select = async (text: string) => (await reports.query(text)).rows;
  await expect
    .poll(() => select("select sum(count)::int from holdings"), { timeout: HANG_MILLIS / 6, interval: 1_000 })
    .toEqual([{ sum: count }]);
  await consortium.type("export --dir bolt --out last.export");
  const output = await consortium.type(
    `rows last.export parcels --dir bolt --program ${consortium.program} --key id --format jsonl`,
  );
  const stored = output
    .split("\n")
    .filter((line) => line.startsWith("{"))
    .map((line) => JSON.parse(line));
  expect(stored).toContainEqual({ id: "p7", serial: "S7", seal: "Z7", owner: "Owner 7", cents: 700 });
  expect(
    await select('select _key as id, serial, seal, owner, cents::int from parcels order by _key collate "C"'),
  ).toEqual(stored);
  expect(await select("select note from notes, pg_indexes where indexname = 'parcels_by_seal'")).toEqual([
    { note: "checked" },
  ]);
}

async function checkAudit(consortium: Consortium): Promise<void> {
  expect(["follower", "mirror"].filter((name) => !consortium.isRunning(name))).toEqual([]);
  await consortium.stop("follower");
  await consortium.type(`follow ${AS_AUDITOR} --out history --once`);
  expect(await consortium.type("audit history --dir cora --allow-code approved")).toContain(
    "The history holds up to slot",
  );
}
