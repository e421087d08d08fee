import { execFile, execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { readClusterFile } from "@destiny/client/cluster-file";
import { readClientKey } from "@destiny/node/configuration/key-files";
import type { Attachment, Connection, SealedAttachment } from "destiny";
import { startCluster, type TestCluster } from "destiny/testing";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { openBrowser } from "../support/browsers/browser.ts";
import { startNginx } from "../support/browsers/nginx.ts";
import { serveSite } from "../support/browsers/site.ts";
import { type GatewayProcess, startGateway, untilReady } from "../support/clusters/gateway-process.ts";
import { destiny } from "../support/command.ts";
import folder, { Offer } from "../support/services/folder-service.ts";

const MAIN = fileURLToPath(new URL("../../packages/cli/dist/main.js", import.meta.url));
const BYTES = randomBytes(700_001);
const SEAL = { as: Offer, entry: "7", readers: [{ organisation: "acme" }] };
const PLAIN = { plain: true };
let cluster: TestCluster;
let gateway: GatewayProcess;
let db: Connection;

const pathOf = (name: string): string => join(cluster.directory, name);
const flags = (): string[] => ["--connect", pathOf("client.json"), "--key", cluster.keyFile("ann")];
const withKey = (): string[] => [...flags(), "--sealing-key", pathOf("sealing/acme.key")];
const add = async (file: Attachment | Promise<Attachment>): Promise<Attachment> => folder(db).add(await file);
const codeOf = (promise: Promise<unknown>) => promise.then(String, ({ code }) => code);
const urlOf = ({ attachment, size, type }: Attachment, base = gateway.url): string =>
  `${base}/attachments/${attachment}?size=${size}&type=${encodeURIComponent(type)}`;
const fetched = async (url: string): Promise<Buffer> => Buffer.from(await (await fetch(url)).arrayBuffer());

beforeAll(async () => {
  cluster = await startCluster({
    relayOnly: false,
    program: new URL("../support/services/folder-service.ts", import.meta.url),
    names: { acme: ["ann"], globex: ["gus"], rival: ["rex"] },
  });
  gateway = await startGateway(...withKey(), "--without-token", "--origin", "*");
  db = await cluster.client("ann");
  await untilReady(gateway);
});

afterAll(async () => {
  gateway?.command.child.kill("SIGKILL");
  await cluster?.stop();
});

test("every kind of source returns, also an empty one and 50 at once", async () => {
  for (const source of [BYTES, new Blob([BYTES]), new Blob([BYTES]).stream(), Readable.from([BYTES])])
    expect(BYTES.equals(await db.download(await add(db.upload(source, PLAIN))).bytes())).toBe(true);
  const names = Array.from({ length: 50 }, (_, length) => "ë".repeat(length));
  const back = names.map(async (name) => db.download(await add(db.upload(name, PLAIN))).text());
  expect(await Promise.all(back)).toEqual(names);
});

test("refusals and mistakes have their codes, and leave no file", async () => {
  const file = await add(db.upload(BYTES, PLAIN));
  const rex = await cluster.client("rex");
  expect(await codeOf(rex.download(file).bytes())).toBe("FORBIDDEN");
  expect(await codeOf(rex.upload("x", PLAIN))).toBe("FORBIDDEN");
  expect(await codeOf(db.download(file).text())).toBe("NOT_TEXT");
  expect(await codeOf(db.download({ ...file, size: 5 }).bytes())).toBe("BAD_ARGUMENT");
  expect(await codeOf(db.download(undefined as never).blob())).toBe("BAD_ARGUMENT");
  expect(await codeOf(db.upload("x", { ...PLAIN, type: "pdf" }))).toBe("BAD_ARGUMENT");
  expect(await codeOf(db.upload(Readable.from(["text"]), PLAIN))).toBe("BAD_ARGUMENT");
  await expect(db.upload(new ReadableStream(), { ...PLAIN, signal: AbortSignal.timeout(1) })).rejects.toThrow(
    "timeout",
  );
  // The command `add` takes the sealed bytes of its types as a plain attachment.
  const type = "audio/ogg";
  await expect(db.upload("x", { type, seal: { ...SEAL, as: "ofer" } })).rejects.toThrow(
    /ofer.*Nothing was sent/,
  );
  const seal = JSON.stringify({ name: "ofer", entry: "7", readers: SEAL.readers });
  for (const url of [gateway.url, cluster.gateways[0]]) {
    const answer = await fetch(`${url}/attachments?seal=${seal}`, {
      method: "POST",
      body: new Blob(["x"], { type }),
    });
    expect(await answer.text()).toMatch(/sealed as ofer.*This gateway has received the bytes/);
    const unstated = await fetch(`${url}/attachments`, { method: "POST", body: "x" });
    // The gateway knows this from the service's description, and so refuses before it reads the body.
    expect(await unstated.text()).toContain("?plain=true). This gateway has");
  }
  await expect(db.upload("x")).rejects.toThrow("?plain=true). Nothing was sent");
  writeFileSync(pathOf("terms.txt"), "x");
  expect((await destiny("upload", pathOf("terms.txt"), ...flags())).stderr).toContain("which kind it is");
  expect((await destiny("upload", pathOf("terms.txt"), "--plain", ...flags())).code).toBe(0);
  await expect(add("Ann Smith" as never)).rejects.toThrow("Nothing was sent");
  await folder(db).erase(file.attachment);
  await expect.poll(() => codeOf(db.download(file).blob()), { timeout: 20_000 }).toBe("NO_ATTACHMENT");
  expect(await codeOf(db.download(file).save(pathOf("erased")))).toBe("NO_ATTACHMENT");
  expect(readdirSync(cluster.directory).filter((name) => /erased|\.part$/.test(name))).toEqual([]);
  expect((await fetch(urlOf(file))).status).toBe(404);
});

test("a sealed attachment opens for its readers, also added ones, and only under its label", async () => {
  const offer = await db.upload(BYTES, { seal: SEAL });
  const gus = await cluster.client("gus");
  const { label, ...stored } = offer;
  for (const change of [{ writer: "globex" }, { entry: "8" }, { name: "other" }, { more: 1 }])
    expect(await codeOf(folder(db).offer({ ...offer, label: { ...label, ...change } }))).toBe("BAD_ARGUMENT");
  expect(await codeOf(folder(db).offer(stored as never))).toBe("BAD_ARGUMENT");
  await folder(db).offer(offer);
  expect(BYTES.equals(await db.download(offer, { expect: { entry: "7" } }).bytes())).toBe(true);
  const input = await db.download(stored).bytes();
  expect(BYTES.equals(execFileSync("age", ["-d", "-i", pathOf("sealing/acme.key")], { input }))).toBe(true);
  expect(await codeOf(gus.download(offer).blob())).toBe("FORBIDDEN");
  expect(await codeOf(db.download(offer, { expect: { entry: "8" } }).blob())).toBe("BAD_SEALED_VALUE");
  expect(await codeOf(db.download({ ...offer, label: { ...label, entry: "8" } }).blob())).toBe(
    "BAD_SEALED_VALUE",
  );
  const grant = await db.grantAttachment(offer, { entry: "7", readers: [{ organisation: "globex" }] });
  const shared = await folder(db).share({ id: offer.attachment, grant });
  expect(BYTES.equals(await gus.download(shared).bytes())).toBe(true);
});

test("the command line uploads and downloads a sealed file", async () => {
  writeFileSync(pathOf("offer.PDF"), BYTES);
  const seal = ["--seal", "offer", "--entry", "7", "--reader", "acme:buyer"];
  const { stdout } = await destiny("upload", pathOf("offer.PDF"), ...seal, ...flags());
  expect(JSON.parse(stdout)).toMatchObject({
    type: "application/pdf",
    label: { readers: [{ role: "buyer" }] },
  });
  await folder(db).offer(JSON.parse(stdout));
  expect(await destiny("download", stdout, "--out", pathOf("copy"), ...withKey())).toMatchObject({
    code: 0,
    stderr: "",
  });
  expect(BYTES.equals(readFileSync(pathOf("copy")))).toBe(true);
});

test("the command line says that its sealing key is outdated", async () => {
  const offer = await db.upload("x", { seal: SEAL });
  await folder(db).offer(offer);
  await destiny("sealing-keys", "new", pathOf("outdated.key"), "--organisation", "acme");
  const options = ["--out", pathOf("unopened"), "--sealing-key", pathOf("outdated.key"), ...flags()];
  expect(await destiny("download", JSON.stringify(offer), ...options)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("the sealing key is outdated"),
  });
});

test("Ctrl-C cancels an upload, and so does a gateway's caller who hangs up", async () => {
  const count = async (): Promise<number> =>
    Number(/^destiny_attachments (\d+)/m.exec(String(await fetched(`${cluster.gateways[0]}/metrics`)))?.[1]);
  const file = pathOf("large");
  writeFileSync(file, Buffer.alloc(100_000_000));
  for (const [program, ...args] of [
    [process.execPath, MAIN, "upload", file, "--plain", ...flags()],
    ["curl", "--noproxy", "*", "-X", "POST", "-T", file, `${gateway.url}/attachments?plain`],
  ] as const) {
    const before = await count();
    const child = execFile(program, args);
    await expect.poll(count, { interval: 10, timeout: 30_000 }).toBe(before + 1);
    child.kill("SIGINT");
    await expect.poll(count, { timeout: 20_000 }).toBe(before);
  }
});

test("the command line fails if its output is cut, or if its input is a folder", async () => {
  const run = (script: string, ...args: string[]) =>
    promisify(execFile)("sh", ["-c", script, pathOf("cut"), process.execPath, MAIN, ...args, ...flags()]);
  const file = JSON.stringify(await add(db.upload(BYTES.subarray(0, 5_000), PLAIN)));
  await expect(run('ulimit -f 2; "$@" > "$0"', "download", file, "--out", "-")).rejects.toThrow("EFBIG");
  await expect(run('"$@" < .', "upload", "-")).rejects.toThrow("it is a folder");
});

test.each([false, true])(
  "a disclosure proves the content, and a changed one does not (sealed: %s)",
  async (isSealed) => {
    const file = await (isSealed ? db.upload(BYTES, { seal: SEAL }) : db.upload(BYTES, PLAIN));
    const receipt = await folder(db)
      [isSealed ? "offer" : "add"](file as SealedAttachment)
      .withReceipt();
    const evidence = Buffer.from(await db.discloseAttachment(file, receipt).bytes());
    const verify = async (bytes: Uint8Array) => {
      writeFileSync(pathOf("evidence"), bytes);
      return (
        await destiny(
          "verify",
          pathOf("evidence"),
          "--dir",
          cluster.directory,
          "--out",
          pathOf(file.attachment),
        )
      ).code;
    };
    expect(await verify(evidence)).toBe(0);
    const inId = 50;
    const inKey = 130;
    for (const at of [inId, ...(isSealed ? [inKey] : []), evidence.length - 1])
      expect(await verify(evidence.with(at, evidence[at] === 48 ? 49 : 48))).toBe(1);
    expect(await verify(evidence.subarray(0, -1))).toBe(1);
    expect(BYTES.equals(readFileSync(pathOf(file.attachment)))).toBe(true);
  },
);

test("gateways transfer for HTTP callers, and the manual's nginx passes a large sealed upload", async () => {
  const nginx = await startNginx("localhost", (port, files) =>
    readFileSync(new URL("../../deploy/nginx/destiny.conf", import.meta.url), "utf8")
      .replace(/127\.0\.0\.1:(7090|7102)/g, new URL(gateway.url).host)
      .replace("listen 443 ssl http2", `listen 127.0.0.1:${port}`)
      .replaceAll("/etc/nginx/destiny", files),
  );
  onTestFinished(() => nginx.stop());
  const base = `http://127.0.0.1:${nginx.port}/users`;
  const body = randomBytes(8_500_000);
  const seal = JSON.stringify({ name: "offer", entry: "7", readers: SEAL.readers });
  const answer = await fetch(`${base}/attachments?seal=${seal}`, { method: "POST", body });
  const offer = (await answer.json()) as SealedAttachment;
  await folder(db).offer(offer);
  expect(body.equals(await fetched(`${urlOf(offer, base)}&label=${JSON.stringify(offer.label)}`))).toBe(true);

  const empty = await fetch(`${cluster.gateways[0]}/attachments?plain=true`, { method: "POST" });
  const added = await fetch(`${cluster.gateways[0]}/call/add`, { method: "POST", body: await empty.text() });
  expect(await fetched(urlOf((await added.json()) as Attachment, cluster.gateways[0]))).toHaveLength(0);
  const described = String(await fetched(`${gateway.url}/openapi.json`));
  expect(JSON.parse(described).paths).toHaveProperty("/attachments");
});

test.each([false, true])("curl continues a download, which follows HTTP (sealed: %s)", async (isSealed) => {
  const type = "text/plain; charset=utf-8";
  const file = await (isSealed
    ? db.upload(BYTES, { type, seal: SEAL })
    : db.upload(BYTES, { ...PLAIN, type }));
  await folder(db)[isSealed ? "offer" : "add"](file as SealedAttachment);
  const label = "label" in file ? `&label=${encodeURIComponent(JSON.stringify(file.label))}` : "";
  const url = `${urlOf(file)}${label}&filename=a.txt`;
  writeFileSync(pathOf("begun"), BYTES.subarray(0, 300_000));
  await promisify(execFile)("curl", ["-fsS", "--noproxy", "*", "-C", "-", "-o", pathOf("begun"), url]);
  expect(BYTES.equals(readFileSync(pathOf("begun")))).toBe(true);
  const { headers } = await fetch(url, { method: "HEAD" });
  expect(Object.fromEntries(headers)).toMatchObject({
    "content-length": String(BYTES.length),
    "content-type": type,
    "content-disposition": 'attachment; filename="a.txt"',
  });
  const statusWith = async (name: string, value: string, at = url) => {
    const answer = await fetch(at, { headers: { [name]: value } });
    await answer.arrayBuffer();
    return answer.status;
  };
  expect(await statusWith("If-None-Match", String(headers.get("etag")))).toBe(304);
  expect(await statusWith("If-Match", '"other"')).toBe(412);
  expect(await statusWith("If-Unmodified-Since", new Date(0).toUTCString())).toBe(200);
  expect(await statusWith("Range", `bytes=${BYTES.length}-`)).toBe(416);
  expect(await statusWith("X-Long", "x".repeat(20_000))).toBe(200);
  expect(await statusWith("If-None-Match", "*", url.replace(file.attachment, "0".repeat(64)))).toBe(404);
  const posted = await fetch(url.replace(/\?.*/, ""), { method: "POST", body: JSON.stringify(file) });
  expect(BYTES.equals(Buffer.from(await posted.arrayBuffer()))).toBe(true);
});

test("a page transfers past a wrong gateway, and no download runs script", async () => {
  const browser = await openBrowser();
  const site = await serveSite(readClusterFile(pathOf("client.json"), ""));
  onTestFinished(() => browser.close().then(() => void site.server.close()));
  const page = await browser.newPage();
  await page.goto(site.url);
  await page.evaluate(`import("/destiny.js").then(async ({ connect }) => {
    const key = Uint8Array.of(${[...readClientKey(cluster.keyFile("ann"))]});
    window.db = await connect("/client.json", { key, gateways: ["/", "${gateway.url}"] });
  })`);
  const upload = (source: string, options = {}) =>
    page.evaluate<SealedAttachment>(`db.upload(${source}, ${JSON.stringify(options)})`);
  const offer = await upload('new File(["ab".repeat(300000)], "a")', { seal: { ...SEAL, as: "offer" } });
  await folder(db).offer(offer);
  expect((await db.download(offer).text()) === "ab".repeat(300_000)).toBe(true);

  const text = '<svg xmlns="http://www.w3.org/2000/svg"><script>localStorage.ran = 1</script></svg>';
  for (const type of ["text/html", "image/svg+xml"]) {
    const file = await add(upload(JSON.stringify(text), { ...PLAIN, type }));
    const download = `db.download(${JSON.stringify(file)})`;
    for (const action of [
      `${download}.save("a.html")`,
      `${download}.blob().then((blob) => { location.href = URL.createObjectURL(blob); })`,
      `location.href = "${urlOf(file)}"`,
    ]) {
      const [saved] = await Promise.all([page.waitForEvent("download"), page.evaluate(action)]);
      expect(readFileSync(await saved.path(), "utf8")).toBe(text);
    }
  }
  expect(await page.evaluate("localStorage.ran")).toBeUndefined();
});

test("a signed-in user transfers while a replica is down", async () => {
  const user = await cluster.user("kim", { organisation: "acme" });
  await cluster.kill(0);
  const offer = await user.upload("", { seal: SEAL });
  expect((await user.upload("9000000", { seal: SEAL })).size).toBe(offer.size);
  await folder(user).offer(offer);
  expect(await user.download(offer).text()).toBe("");
});
