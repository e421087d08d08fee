import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { divergences } from "@destiny/node/live/divergences";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import { editsFileOf, readEdits } from "@destiny/runtime/upgrades/edits/edits-file";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { Command, destiny } from "../support/command.ts";
import { until } from "../support/until.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-watched-"));
const directory = join(folder, "cluster");
const IN_FORCE = "the edit is in force";
let up: Command;
let started: { page: string; replicas: { http: string }[] };

/** Saves as many editors do, by renaming. */
function save(name: string, text: string): void {
  writeFileSync(join(folder, "saving"), text);
  renameSync(join(folder, "saving"), join(folder, name));
}

function serviceWith({ field = "", query = "", exported = "v1", setting = "" }): string {
  return `import { defineService } from "destiny";
    import { label } from "./label.mjs"; import settings from "settings"; ${setting}
    const rules = {
      name: "counter",
      initial: () => ({ count: 0, ${field} }),
      commands: {
        add: (state, _, { emit }) => (emit("added", label), [++state.count, label]),
        plan: (_state, _, { schedule, now }) => schedule(now + 3_600_000, "add"),
        drop: (_state, id, { cancel }) => cancel(id),
        bug: (state) => state.missing.member,
        settings: () => [settings.mode, globalThis.mode, process.env.EDITED_MODE].join(),
        remember: (_state, value) => void (settings.last = value),
      },
      allow: ["environment"],
      queries: { last: () => settings.last, ${query} },
    };
    const v1 = defineService(rules);
    export default ${exported};`;
}

const SECOND = { field: "limit: 7", query: "state: (state) => state" };
const labelled = (label: string): string => `export const label = "${label}";`;

async function edit(name: string, text: string, expected: string = IN_FORCE): Promise<void> {
  const before = up.stderr.length;
  save(name, text);
  await until(expected, () => {
    expect(up.stderr.slice(before)).toContain(expected);
    return true;
  });
}

async function start(...flags: string[]): Promise<void> {
  const program = join(folder, "service.ts");
  up = new Command([
    "up",
    "--no-relay-only",
    "-n",
    "3",
    "--protocol",
    "destiny",
    "--program",
    program,
    "--dir",
    directory,
    "--json",
    ...flags,
  ]);
  await until("the start ends", () => up.stdout.endsWith("}\n") || up.child.exitCode !== null, 150_000);
  expect(up.child.exitCode, up.stderr).toBeNull();
  started = JSON.parse(up.stdout);
}

async function call(
  name: string,
  argument: unknown = null,
  url = started.replicas[0]?.http,
): Promise<unknown> {
  const headers = { "Content-Type": "application/json" };
  return (
    await fetch(`${url}/call/${name}`, { method: "POST", headers, body: JSON.stringify(argument) })
  ).json();
}

async function onPage(action: string): Promise<void> {
  const [url, key = ""] = started.page.split("#key=");
  const response = await fetch(`${url}replicas/2/${action}`, {
    method: "POST",
    headers: { "Destiny-Key": key },
  });
  expect(response.ok, await response.text()).toBe(true);
}

async function expectAllToRun(label: string): Promise<void> {
  const cluster = new LocalCluster(directory);
  const statuses = () => Promise.all([0, 1, 2].map((id) => cluster.status(id)));
  expect(await call("add")).toEqual([expect.any(Number), label]);
  await until(
    "all have executed",
    async () => new Set((await statuses()).map((each) => each.executed)).size === 1,
  );
  expect(divergences(await statuses())).toEqual([]);
}

beforeAll(async () => {
  mkdirSync(join(folder, "node_modules"));
  symlinkSync(
    fileURLToPath(new URL("../../packages/destiny", import.meta.url)),
    join(folder, "node_modules/destiny"),
  );
  save("label.mjs", labelled("a"));
  mkdirSync(join(folder, "node_modules/settings"));
  save("node_modules/settings/index.js", "module.exports = {};");
  save(
    "service.ts",
    serviceWith({ setting: 'settings.mode = globalThis.mode = process.env.EDITED_MODE = "old";' }),
  );
  await start("--watch");
});

afterAll(async () => {
  await up.interrupt();
  rmSync(folder, { recursive: true, force: true });
});

test("an edit during calls brings a field and a query to both gateways, and keeps data, events and schedule", async () => {
  const gateway = await startGateway("--dir", directory, "--key", join(directory, "client.key"));
  onTestFinished(async () => void (await gateway.command.interrupt()));
  await untilReady(gateway);
  const planned = await call("plan");
  expect(await call("settings")).toBe("old,old,old");
  let count = 0;
  save("service.ts", serviceWith(SECOND));
  await until(IN_FORCE, async () => {
    count += 1;
    expect.soft(await call("add")).toEqual([count, "a"]);
    return up.stderr.includes(IN_FORCE);
  });

  for (const url of [started.replicas[1]?.http, gateway.url]) {
    await until("OpenAPI has the query", async () =>
      (await (await fetch(`${url}/openapi.json`)).text()).includes("/call/state"),
    );
    expect(await call("state", null, url)).toEqual({ count, limit: 7 });
  }
  expect(await call("drop", planned)).toBe(true);
  const events = await destiny("events", "--count", String(count), "--dir", directory);
  expect(events.stdout.match(/added/g)).toHaveLength(count);
  await call("bug");
  await until("the line of the bug is shown", () => up.stderr.includes("service.ts:10:"));
});

test("an edit that renames a scheduled command is refused", async () => {
  const planned = await call("plan");
  await edit("service.ts", serviceWith(SECOND).replace("add:", "plus:"), "the command add is scheduled");
  save("service.ts", serviceWith(SECOND));
  expect(await call("drop", planned)).toBe(true);
});

test("the edit has left nothing of the old code in a package, a global or the environment", async () => {
  expect(await call("settings")).toBe(",,");
  expect(up.stderr).not.toContain("outside its realm");
});

test("a query that reads a module's variable is named, and no other function is", async () => {
  await until("the query is named", async () => {
    await call("remember", 1);
    await call("last");
    return up.stderr.includes("query last depends on a module's variable");
  });
  expect(up.stderr.match(/depends on/g)).toHaveLength(1);
  await expectAllToRun("a");
});

test("a syntax error in an import is shown with its line, and the old code goes on", async () => {
  await edit("label.mjs", "\nexport const = 1;", "label.mjs:2");
  await expectAllToRun("a");
});

test("an edit that reads the clock while it loads is shown with the cause", async () => {
  save("label.mjs", labelled("a"));
  await edit("service.ts", serviceWith({ ...SECOND, setting: "Date.now();" }), "uses the clock");
  await edit("service.ts", serviceWith(SECOND), "the files have the code that is in force");
});

test("a replica that is killed during an edit runs the new code after its start", async () => {
  await Promise.all([edit("label.mjs", labelled("b")), onPage("kill")]);
  await onPage("start");
  await expectAllToRun("b");
});

test("a raised version is refused while convert throws, and then converts the data", async () => {
  const converting = (convert: string): string =>
    serviceWith({
      ...SECOND,
      exported: `defineService({ ...rules, version: 2, previous: v1, convertsFrom: 1, convert: ${convert} })`,
    });
  await edit("service.ts", converting("(state) => state.missing.member"), "the old code goes on");
  await edit("service.ts", converting("(state) => ({ ...state, limit: state.limit * 2 })"));
  expect(await call("state")).toMatchObject({ limit: 14 });
});

test("after kill -9 and an edit, a restart replays with the saved code and applies the edit", async () => {
  await onPage("kill");
  await edit("label.mjs", labelled("c"));
  const [count] = (await call("add")) as [number];
  for (const { pid } of JSON.parse(up.stdout).replicas.slice(0, 2)) process.kill(pid, "SIGKILL");
  await up.end();
  save("label.mjs", labelled("d"));
  await start("--watch");
  await until(IN_FORCE, () => up.stderr.includes(IN_FORCE));
  expect(await call("add")).toEqual([count + 1, "d"]);
  await expectAllToRun("d");
});

test("an edit after an upgrade is refused by destiny start, and run by destiny up", async () => {
  await up.interrupt();
  save("label.mjs", labelled("e"));
  const refused = await destiny("start", "--config", join(directory, "replica-0"));
  expect(refused).toMatchObject({
    code: 2,
    stderr: expect.stringContaining("the administrators approved"),
  });
  await start();
  await expectAllToRun("e");
});

test("a gateway serves a query that a restart with edited code has added", async () => {
  const gateway = await startGateway("--dir", directory, "--key", join(directory, "client.key"));
  onTestFinished(async () => void (await gateway.command.interrupt()));
  await untilReady(gateway);
  await up.interrupt();
  save(
    "service.ts",
    readFileSync(join(folder, "service.ts"), "utf8").replace("queries: {", "$& two: () => 2,"),
  );
  await start();
  await until("the gateway has the query", async () => (await call("two", null, gateway.url)) === 2);
});

test("an edit of a constant that a key function reads rebuilds the index", async () => {
  await up.interrupt();
  rmSync(directory, { recursive: true });
  save("label.mjs", labelled("host"));
  save(
    "service.ts",
    `import { collection, defineService } from "destiny";
    import { label } from "./label.mjs";
    export default defineService({
      name: "indexed",
      collections: { all: collection().withIndexes({ by: (value) => value[label] }) },
      commands: { add: ({ all }) => (all.set("k" + all.size, { host: "x", home: "y" }), [all.size, label]) },
      queries: { find: ({ all }, equals) => [...all.index("by").keys({ equals })] },
    });`,
  );
  await start("--watch");
  await call("add");
  await edit("label.mjs", labelled("home"));
  await until("the index is built", async () => Array.isArray(await call("find", "y")));
  expect([await call("find", "y"), await call("find", "x")]).toEqual([["k0"], []]);
  await expectAllToRun("home");
});

/** A service whose command `run` has this body. With a body it runs outside the realm, where nothing limits its work. */
function running(body: string, field = ""): string {
  return `import { defineService } from "destiny";
    export default defineService({
      name: "runner",
      allow: [${body && '"files"'}],
      initial: () => ({ count: 0, ${field} }),
      commands: { add: (state) => [++state.count, state.label ?? null], run: () => { ${body} } },
    });`;
}

test("after kill -9 during an edit, only a start with the saved code is allowed", async () => {
  await up.interrupt();
  rmSync(directory, { recursive: true });
  save("service.ts", running(""));
  await start("--watch");
  // The last replica never says that it is ready, so the edit stays pending.
  const pause = join(folder, "pause");
  save("pause", "");
  save(
    "service.ts",
    `${running("for (;;);", 'label: "new"')}
    import { existsSync } from "node:fs";
    if (process.argv.some((each) => each.endsWith("replica-2")) && existsSync(${JSON.stringify(pause)})) {
      const send = process.send.bind(process);
      process.send = (message) => send(message, () => process.kill(process.pid, "SIGSTOP"));
    }`,
  );
  await until("the edit is proposed", () => readEdits(editsFileOf(directory)).editEpoch === 1);
  up.child.kill("SIGSTOP");
  for (const { pid } of JSON.parse(up.stdout).replicas) process.kill(pid, "SIGKILL");
  up.child.kill("SIGKILL");
  await up.end();
  rmSync(pause);

  for (const command of [
    ["up", "--dir", directory],
    ["up", "--dir", directory, "--watch", "--accept-changed-results"],
    ["start", "--config", join(directory, "replica-0")],
  ])
    expect(await destiny(...command)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("was interrupted"),
    });
  await start("--watch");
  await until("the state has the field", async () => ((await call("add")) as unknown[])[1] === "new");
  await expectAllToRun("new");
});

test("a command that never returns is named, and the advised restart keeps the data", async () => {
  const [count] = (await call("add")) as [number];
  call("run").catch(() => undefined);
  await until("the advice", () => up.stderr.includes(`--dir ${directory} --watch --accept-changed-results`));
  expect(up.stderr).toContain("the function run has not returned");
  save("service.ts", running("", 'label: "new"'));
  await up.interrupt();
  await start("--watch", "--accept-changed-results");
  expect(await call("add")).toEqual([count + 1, "new"]);
});

test("outside the realm, an edit gets new packages, and the terminal says what stays", async () => {
  const withTimer = (setting: string): string =>
    `import settings from "settings"; ${setting}; setInterval(() => {}, 1e6).unref();
    ${running("return settings.mode", 'label: "new"')}`;
  await edit("service.ts", withTimer("settings.mode = 1"));
  expect(await call("run")).toBe(1);
  await edit("service.ts", withTimer(""), "globals and timers stay until a restart");
  expect(await call("run")).toBeNull();
});
