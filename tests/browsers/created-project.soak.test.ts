// From the packed file to a page in a browser. With DESTINY_PICTURES=FOLDER, the test leaves pictures there.
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { historyOf } from "@destiny/node/genesis/history-readers";
import { LocalCluster } from "@destiny/operator/local/local-cluster";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import {
  bidTooLate,
  CLOSE_NOW,
  enterWrongValues,
  findOldest,
  HELD,
  press,
  sees,
  seesOutageEverywhere,
  submit,
  typeDuringUpload,
} from "../support/browsers/created-page.ts";
import { filesWith } from "../support/files-with.ts";
import { BLOCKS, commandsOf, patternOf, shownIn } from "../support/manual/manual-blocks.ts";
import { withTestPorts } from "../support/manual/manual-project.ts";
import { processesWith } from "../support/processes.ts";
import { Program, run, runNpm } from "../support/shell.ts";
import { until } from "../support/until.ts";

const HANG_MILLIS = 400_000;
vi.setConfig({ testTimeout: HANG_MILLIS, hookTimeout: HANG_MILLIS });

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const SITE = withTestPorts("http://localhost:4173");
const MANUAL = "docs/sign-in.md";
/** The user whom the manual revokes. */
const SUBJECT = "248289761001";
const OUTAGE = "The service cannot be reached at the moment. This page keeps trying.";
const folder = mkdtempSync(join(tmpdir(), "destiny-create-"));
const project = join(folder, "a clone");
const shell = (line: string, place = project): Promise<string> => run(place, "sh", "-ec", line);
const read = (path: string): string => readFileSync(join(project, path), "utf8");
const edit = (path: string, from: string, to: string): void =>
  writeFileSync(join(project, path), read(path).replace(from, to));
let browser: Browser;

beforeAll(async () => {
  // `npm pack` would build again while other tests use the build, so a first project supplies the packed file.
  await run(folder, process.execPath, join(ROOT, "bin/destiny.mjs"), "create", "first");
  await shell("tar -xzf first/vendor/*.tgz", folder);
  symlinkSync(join(ROOT, "node_modules"), join(folder, "package/node_modules"));
  expect(await shell("node package/bin/destiny.mjs create Tenders", folder)).toContain("cd Tenders\n");
  await shell("cmp first/vendor/*.tgz Tenders/vendor/*.tgz", folder);
  await shell(
    "git init -q; git add .; git -c user.name=A -c user.email=a@example.org commit -qm Begin",
    join(folder, "Tenders"),
  );
  await shell("git clone -q Tenders 'a clone'; rm -rf first package Tenders", folder);
  await runNpm(project, "install");
  browser = await openBrowser();
});

afterAll(async () => {
  await browser?.close();
  rmSync(folder, { recursive: true, force: true });
});

async function startDev(site: string): Promise<Program> {
  const dev = new Program(project, ["npm", "run", "dev", "--", "--port", new URL(site).port]);
  onTestFinished(() => stop(dev));
  await printed(dev, "watching");
  return dev;
}

async function printed(dev: Program, text: string): Promise<void> {
  await until(text, () => dev.child.exitCode !== null || dev.output.includes(text), 120_000).catch(
    () => undefined,
  );
  expect(dev.output).toContain(text);
}

async function stop(dev: Program): Promise<void> {
  if (dev.child.exitCode !== null) return;
  // The shell between npm and the command passes no signal on.
  const command = `${join(project, "node_modules/.bin/destiny")}\0dev\0`;
  for (const pid of processesWith(command)) process.kill(pid, "SIGINT");
  await dev.end();
}

async function open(url: string): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 820, height: 440 } });
  onTestFinished(() => page.close());
  page.setDefaultTimeout(90_000);
  await page.goto(url);
  return page;
}

/** Signs in under `npm run dev`, with all roles except one. */
async function signIn(url: string, name: string, lacking: string): Promise<Page> {
  const page = await open(url);
  await sees(page, "Sign in", "signed-out");
  await press(page, "Sign in");
  await page.getByLabel("Name").fill(name);
  await page.getByLabel(lacking).uncheck();
  await sees(page, "Make up a user", "chooser");
  await press(page, "Continue");
  return page;
}

/** Prints how many slots twenty queries take. */
const READER = `import { connect } from "destiny";
import tenders from "./service/tenders.ts";
const db = await connect(".destiny/cluster", { key: ".destiny/acme.key" });
const { seq } = await tenders(db).newest({}).withSlot();
for (let count = 0; count < 20; count += 1) await tenders(db).newest({});
console.log(String((await tenders(db).newest({}).withSlot()).seq - seq));
await db.close();`;

test("the project's test passes, its versions are exact, and it is never overwritten", async () => {
  expect(await shell("npm test")).toContain("pass 4");
  const { dependencies, devDependencies } = JSON.parse(read("package.json"));
  for (const version of Object.values({ ...dependencies, ...devDependencies }))
    expect(version).toMatch(/^(\d+\.\d+\.\d+|file:vendor\/.*)$/);
  await expect(shell("node_modules/.bin/destiny create .")).rejects.toThrow("not an empty folder");
});

test("the project's README links to the installed manual", () => {
  const [, path = ""] = /^\[manual\]: (.+)$/m.exec(read("README.md")) ?? [];
  expect(read(path)).toContain("# The Destiny manual");
  expect(read(join(path, "../reference/commands.md"))).toContain("## destiny create");
});

/** The gateways do nothing with their own keys, except for the cluster's page with its key. */
async function checkOnlyRelays(output: string): Promise<void> {
  const { gateways } = (await (await fetch(`${SITE}/@destiny/dev`)).json()) as { gateways: string[] };
  const statusOf = async (base: string | undefined, line: string, headers = {}): Promise<number> => {
    const [method = "", path] = line.split(" ");
    const { status, body } = await fetch(`${base}${path}`, {
      method,
      headers,
      body: method === "POST" ? "{}" : null,
    });
    await body?.cancel();
    return status;
  };
  const ofPage = ["POST /call/newest", "GET /events"];
  const others = ["GET /subscribe/newest", "POST /receipts/call/newest", "GET /proof/a", "PUT /kv/a"];
  for (const line of [...ofPage, ...others]) expect(await statusOf(gateways[0], line), line).toBe(403);
  for (const path of ["/", "/status", "/live", "/call"])
    expect(await statusOf(gateways[0], `GET ${path}`), path).toBe(200);
  const [, page, key] = /(http:\S+)\/#key=(\S+)/.exec(output) ?? [];
  for (const line of ofPage) {
    expect(await statusOf(gateways[0], line, { "Destiny-Operator": "0".repeat(64) }), line).toBe(403);
    expect(await statusOf(page, line), line).toBe(403);
    expect(await statusOf(page, line, { "Destiny-Key": key }), line).toBe(200);
  }
}

const CONTACT = "Erika Müller-Lüdenscheidt";
const TERMS = Buffer.alloc(1_000_000, "%PDF-1.7 ");

async function tenderAndBid(acme: Page, globex: Page, initech: Page): Promise<void> {
  const attach = (name: string, mimeType: string) =>
    acme.getByLabel("Terms as PDF").setInputFiles({ name, mimeType, buffer: TERMS });
  await acme.getByLabel("Minutes").fill("60");
  await acme.getByLabel("Contact person").fill(CONTACT);
  await attach("terms.html", "text/html");
  await submit(acme, "What do you want", "40 pallets");
  await sees(acme, "is not a PDF file", "wrong-file");
  await attach("terms.pdf", "application/pdf");
  await press(acme, "Invite bids");
  await sees(globex, CONTACT);
  const [download] = await Promise.all([globex.waitForEvent("download"), press(globex, "Download terms")]);
  expect(readFileSync(await download.path()).equals(TERMS)).toBe(true);

  await submit(globex, "Your price", "7391846205");
  await sees(acme, "7,391,846,205");
  await submit(initech, "Your price", "8264915730");
  await sees(acme, "8,264,915,730", "buyer");
  const pricesAt = (page: Page) =>
    expect.poll(() => page.locator("li b").allTextContents(), { timeout: 90_000 });
  await pricesAt(globex).toEqual(["7,391,846,205", "sealed"]);
  await pricesAt(initech).toEqual(["sealed", "8,264,915,730"]);
  await sees(globex, "globex (your organisation)", "bidder");
  expect(await globex.getByLabel("Your price").count()).toBe(0);
  const [receipt] = await Promise.all([globex.waitForEvent("download"), press(globex, "Download receipt")]);
  const verify = `node_modules/.bin/destiny verify ${await receipt.path()} --connect .destiny/cluster/client.json`;
  expect(await shell(verify)).toContain("7391846205");
}

/** Calls a command from a terminal as `npm run dev` advises, with all roles. */
function call(dev: Program, name: string, argument: unknown): Promise<string> {
  const asUser = /With all roles: +npx (.*)/.exec(dev.output)?.[1] ?? "";
  return shell(`node_modules/.bin/${asUser.replace("NAME JSON", `${name} '${JSON.stringify(argument)}'`)}`);
}

async function awardAfterClosing(dev: Program, acme: Page, initech: Page): Promise<void> {
  expect(await acme.getByRole("button", { name: "Award" }).count()).toBe(0);
  await call(dev, "closeNow", "00000001");
  await press(acme.locator("li", { hasText: "globex" }), "Award");
  await sees(initech, "wins", "awarded");
}

/** The first form on the page of the replicas is that of `open`, which needs a role. */
async function callOnLivePage(output: string): Promise<void> {
  const page = await open(/http:\S+#key=\S+/.exec(output)?.[0] ?? "");
  await sees(page, "The caller is alice of acme, with all roles.");
  const form = page.locator(".call");
  await form.getByLabel("title").fill("A barge");
  await form.getByLabel("minutes").fill("-1");
  await press(page, "Call");
  await form.getByRole("alert").getByText("minutes").waitFor();
  await sees(page, "The caller is", "live-refused");
  await form.getByLabel("minutes").fill("60");
  await press(page, "Call");
  expect(await form.getByLabel("Result").textContent()).toBe('"00000003"');
  await sees(page, "The caller is", "live-called");
  expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(820);
  await page.close();
}

/** Searches all servers, and the copies that initech can make, for globex's price and for the erased contact. */
async function checkSecrets(acme: Page, initech: Page): Promise<void> {
  const servers = join(project, ".destiny/cluster");
  const copies = join(folder, "copies");
  const contacts = expect.poll(() => filesWith(CONTACT, servers), { timeout: 90_000, interval: 500 });
  const destiny = (line: string) => shell(`node_modules/.bin/destiny ${line} --dir .destiny/cluster`);
  const once = "--key .destiny/cluster/admin.key --once";
  const program = "--program service/tenders.ts";
  const mirror = `mirror ${once} ${program} --sealing-key .destiny/cluster/sealing/initech.key --to ../copies/mirror.db`;
  await shell("mkdir ../copies");
  await contacts.toHaveLength(4);
  await destiny(mirror);

  await press(acme, "Erase contact");
  await initech.getByText(CONTACT).waitFor({ state: "detached" });
  await contacts.toEqual([]);
  await sees(acme, "wins", "erased");
  await Promise.all(
    [`follow ${once} --out ../copies/history`, "export --out ../copies/all.export"].map(destiny),
  );
  expect(await destiny(`audit ../copies/history ${program}`)).toContain("The history holds up to slot");

  for (const place of ["replica-2", "history", "all.export", "mirror.db"])
    expect([servers, copies].flatMap((each) => filesWith("40 pallets", each)).join()).toContain(place);
  expect(filesWith("8264915730", copies).join()).toContain("mirror.db");
  for (const secret of ["7391846205", CONTACT])
    expect([...filesWith(secret, servers), ...filesWith(secret, copies)]).toEqual([]);
}

test("three organisations tender and bid in secret, edits apply, and keys stay here", async () => {
  edit("service/buying.ts", "eraseContact:", `${CLOSE_NOW} eraseContact:`);
  edit("web/bids.tsx", "await tenders(db).bid(", `${HELD} $&`);
  edit("web/new-tender.tsx", "await tenders(db).open(", `${HELD} $&`);
  const dev = await startDev(SITE);
  const shown = BLOCKS.find(({ source }) => source.startsWith("Your page:"))?.source;
  expect(dev.output.replace(SITE, "http://localhost:5173")).toMatch(patternOf(`…\n${shown}…\n`));
  writeFileSync(join(project, "reader.mjs"), READER);
  const slots = async (): Promise<number> =>
    Number(await shell("node --import destiny/typescript reader.mjs"));
  await expect.poll(slots, { timeout: 60_000 }).toBeLessThan(20);
  expect(historyOf(new LocalCluster(join(project, ".destiny/cluster")).genesis).readers).toBe("auditors");

  const [acme, globex, initech] = await Promise.all([
    signIn(SITE, "Ann", "seller"),
    signIn(`${SITE}/?as=globex`, "Gus", "buyer"),
    signIn(`${SITE}/?as=initech`, "Ida", "buyer"),
  ]);
  await sees(globex, "Gus · globex · seller");
  await sees(globex, "No tenders yet", "empty");
  expect(await globex.title()).toBe("Sealed tenders · tenders");
  expect(await globex.locator("h1").textContent()).toBe("Sealed tenders");
  await checkOnlyRelays(dev.output);
  await tenderAndBid(acme, globex, initech);
  await awardAfterClosing(dev, acme, initech);
  await checkSecrets(acme, initech);
  await call(dev, "open", { title: "A tug", minutes: 60 });
  await sees(globex, "A tug");
  await callOnLivePage(dev.output);
  await sees(globex, "A barge");
  await globex.getByLabel("Your price").first().fill("9007199254740992");
  await globex.getByLabel("Your price").first().press("Enter");
  await sees(globex, "A price is a whole number", "refused");
  await enterWrongValues(acme);
  await typeDuringUpload(acme);
  const colleague = await signIn(`${SITE}/?as=globex`, "Gil", "buyer");
  const bidders = { buyer: acme, seller: globex, colleague, rival: initech };
  await bidTooLate(bidders, () => call(dev, "closeNow", "00000004"));
  await colleague.close();

  edit("service/bidding.ts", "{ command, query }", "{ command, query, Json }");
  await printed(dev, 'write import type { Json } from "destiny"');
  edit("service/bidding.ts", "{ command, query, Json }", "{ command, query }");
  edit("service/bidding.ts", "...tender,", '...tender, title: "Wanted: " + tender.title,');
  await sees(globex, "Wanted: 40 pallets");

  for (const path of [
    "acme.key",
    "users/acme/issuer.key",
    "cluster/admin.key?raw",
    "cluster/sealing/acme.key",
    "cluster/replica-0/replica.json",
  ])
    expect((await fetch(`${SITE}/@fs${project}/.destiny/${path}`)).status, path).toBe(403);
  for (const path of ["dev", `users/acme/sign-in/provider?page=${SITE}/`]) {
    expect((await fetch(`${SITE}/@destiny/${path}`)).status, path).toBe(200);
    expect((await fetch(`${SITE}/@destiny/${path}`, { headers: { Via: "1.1 proxy" } })).status, path).toBe(
      403,
    );
  }
  await press(globex, "Sign out");
  await sees(globex, "Use your organisation's login");
  expect(await shell("git ls-files --others --exclude-standard")).toBe("package-lock.json\nreader.mjs\n");

  await stop(dev);
  await expect.poll(() => processesWith(project), { timeout: 60_000 }).toEqual([]);
  await sees(acme, "has stopped", "stopped");
});

test("the build checks the types, and has no key", async () => {
  await shell("VITE_GATEWAY=/gateway npm run build");
  const built = ["index.html", ...readdirSync(join(project, "dist/assets")).map((name) => `assets/${name}`)];
  const text = built.map((path) => read(`dist/${path}`)).join("");
  const parts = ["Invite bids", "/@destiny/dev", JSON.parse(read(".destiny/acme.key")).seed];
  expect(parts.filter((part) => text.includes(part))).toEqual(["Invite bids"]);
});

/** Saves the files of docs/sign-in.md, and returns a function that types the block with a given text. */
async function prepareManual(): Promise<(text: string) => Promise<void>> {
  const { CLIENT, TestProvider } = await import("../support/browsers/identity-provider.ts");
  const provider = await TestProvider.start(`${SITE}/`);
  onTestFinished(() => provider.close());
  provider.accounts.set(SUBJECT, ["purchasing"]).set("gus", ["purchasing", "sales"]).set("visitor", []);
  const local = (text: string): string =>
    withTestPorts(text.replace("https://replica-0.example.org/users", "http://127.0.0.1:7090"))
      .replace("https://login.acme.example", provider.url)
      .replace("https://tenders.acme.example", SITE)
      .replace('"tenders"', `"${CLIENT.id}"`)
      .replace(/^npx /, "exec node_modules/.bin/");
  await shell("mkdir keys; cp -p .destiny/cluster/client.json .destiny/users/globex/issuer.key keys");
  await shell("cp -p .destiny/cluster/sealing/globex.key keys/sealing.key");
  writeFileSync(join(project, "keys/sign-in.json"), local(shownIn(MANUAL, "issuerFile")));
  writeFileSync(join(project, "keys/provider.secret"), CLIENT.secret, { mode: 0o600 });
  const left = BLOCKS.filter(({ page, language }) => page === MANUAL && language === "console");
  onTestFinished(() => expect(left).toEqual([]));
  return async (text) => {
    expect(left[0]?.source).toContain(text);
    for (const { line, output } of left.splice(0, 1).flatMap(commandsOf)) {
      const program = new Program(project, ["sh", "-ec", local(line)]);
      onTestFinished(() => void program.child.kill());
      await (line.includes("destiny gateway") ? printed(program, "listens on") : program.end());
      expect(program.output, line).toMatch(patternOf(local(output)));
    }
  };
}

async function logIn(name: string): Promise<Page> {
  const page = await open(SITE);
  await press(page, "Sign in");
  await page.locator("[name=name], [role=alert]").waitFor();
  expect(await page.getByRole("alert").allTextContents()).toEqual([]);
  await page.locator("[name=name]").fill(name);
  await press(page, "Log in");
  return page;
}

/** Two of the four replicas stand still, so the page connects and gets no list. */
async function reloadWithoutQuorum(page: Page): Promise<void> {
  const paused = [2, 3].flatMap((id) => processesWith(join(project, `.destiny/cluster/replica-${id}`)));
  expect(paused.length).toBeGreaterThanOrEqual(2);
  for (const pid of paused) process.kill(pid, "SIGSTOP");
  try {
    await page.reload();
    await sees(page, "The service cannot be reached", "reloaded");
    expect(await page.getByText(/Loading|Connecting/).count()).toBe(0);
  } finally {
    for (const pid of paused) process.kill(pid, "SIGCONT");
  }
  await sees(page, "Lot 7");
  await page.getByText("cannot be reached").waitFor({ state: "detached" });
  await page.close();
}

test("a restart takes a new port and organisation, and the manual takes the page to production", async () => {
  const site = withTestPorts("http://localhost:7080");
  edit("package.json", "initech", "initech umbrella");
  const dev = await startDev(site);
  const umbrella = await signIn(`${site}/?as=umbrella`, "Uma", "buyer");
  await sees(umbrella, "Wanted: 40 pallets", "restarted");

  const type = await prepareManual();
  await type("destiny gateway");
  await type("npm run build");
  const preview = new Program(project, ["node_modules/.bin/vite", "preview", "--port", new URL(SITE).port]);
  onTestFinished(() => void preview.child.kill());
  await printed(preview, "Local");
  await sees(await logIn("visitor"), "has no role", "built-no-role");
  const leaver = await logIn(SUBJECT);
  const page = await logIn("gus");
  await sees(page, "7,391,846,205");
  await type("users certify");
  await sees(leaver, "12 barrels");
  await type("users revoke");
  await leaver.getByRole("button", { name: "Sign in" }).waitFor();
  await sees(leaver, "revoked", "built-revoked");

  for (let lot = 1; lot <= 7; lot += 1)
    await submit(page, "What do you want", `Lot ${lot}`).then(() => sees(page, "Invite bids"));
  await findOldest(page, 12);
  await reloadWithoutQuorum(umbrella);

  await page.emulateMedia({ colorScheme: "dark" });
  await page.setViewportSize({ width: 390, height: 700 });
  await stop(dev);
  await submit(page, "What do you want", "A crane");
  await seesOutageEverywhere(page);
  await sees(page, "does not answer", "built-stopped-cluster");
  await page.reload();
  for (const each of [page, await logIn("gus")]) {
    await sees(each, "cannot be reached", "built-reloaded");
    expect(await each.getByRole("alert").textContent()).toBe(OUTAGE);
  }
});
