// Causes the failures of "In a consortium" of docs/recovery.md, and checks each recovery.
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { Host, Hosts } from "../clusters/hosts.ts";
import { type FoundingPage, ORGANISATIONS } from "./founding-page.ts";

const MACHINES = ORGANISATIONS.map((i) => [`admin${i}`, `db${i}`, ...(i === "1" ? ["db4"] : [])]);

/** Follows the page. The cluster has the one tender of docs/founding.md. */
export async function recoverConsortium(page: FoundingPage, hosts: Hosts): Promise<void> {
  const staff = new Staff(page);
  const thief = new Thief(hosts.named("admin4"), page);
  await page.run("Prepare now");
  await staff.destiny("key new bea.key");
  await staff.destiny("users revoke leaver --allow-no-keys --dir keys");
  expectSeparateSecrets(hosts);

  await page.renew("db2");
  const user = await staff.open("without db2");
  await page.run("A lost server");
  await staff.expectTenders("40 pallets", "without db2");
  const backup = page.system("db2").rooted("/var/lib/destiny-exports/*.export");
  for (const i of ORGANISATIONS) await page.type("db2", `scp ${backup} admin${i}:tenders/backup.export`);

  const { hostKey } = thief.robServer("db1");
  await thief.destiny("key new user.key");
  for (const attempt of await thief.attempts()) expect.soft(attempt).not.toContain("ended with");
  const hostKeysAt = async (i: string) =>
    JSON.parse(await page.type(`admin${i}`, "cat keys/client.json")).hostKeys;
  expect.soft(await hostKeysAt("2")).toContain(hostKey);
  await page.run("An intruder");
  for (const i of ORGANISATIONS) expect.soft(await hostKeysAt(i)).not.toContain(hostKey);
  await thief.expectRefusals();

  thief.take("admin1", "issuer.key", "second.key");
  await thief.destiny("issuers replace-key --issuer second.key --connect client.json");
  await page.run("If the thief has replaced the issuing key");
  expect.soft(await thief.forge("second.key")).toMatch(REFUSED_ISSUER);
  await staff.destiny("key new bea-2.key");
  expect.soft(await staff.open("after the theft", "bea-2.key")).toBe(user);
  await staff.expectTenders("40 pallets", "without db2", "forged", "after the theft");
  expectSeparateSecrets(hosts);

  for (const machine of ["db1", "db2", "db3", "db4"]) await page.renew(machine);
  await page.run("A restore");
  await page.assemble("Assemble the new genesis");
  await page.run("Start the new cluster");
  thief.take("admin0", "client.json");
  await thief.expectRefusals();
  expect.soft(await staff.open("restored")).toBe(user);
  await staff.expectTenders("40 pallets", "without db2", "restored");
  expect.soft(await staff.destiny("users status leaver --dir keys")).toContain("is revoked");
  expectSeparateSecrets(hosts);
}

const REFUSED_ISSUER = /ended with.*issuing key/s;

function opening(title: string, key: string): string {
  return `call open ${JSON.stringify({ title, minutes: 600 })} --key ${key} --certificate user.cert`;
}

/** The people of org1. */
class Staff {
  readonly #page: FoundingPage;

  constructor(page: FoundingPage) {
    this.#page = page;
  }

  destiny(words: string): Promise<string> {
    return this.#page.type("admin1", `node_modules/.bin/destiny ${words.replace(/{.*}/, "'$&'")}`);
  }

  /** Opens a tender with a new certificate, and returns the user's id. */
  async open(title: string, key = "bea.key"): Promise<string> {
    const certified = await this.destiny(
      `users certify bea --for ${key} --role buyer --valid 1d --out user.cert --dir keys --json`,
    );
    await this.destiny(`${opening(title, key)} --dir keys`);
    return JSON.parse(certified).user;
  }

  async expectTenders(...titles: readonly string[]): Promise<void> {
    const found = (await this.destiny("call newest {} --dir keys")).matchAll(/"title": ?"(.*?)"/g);
    expect.soft([...found].map(([, title]) => title).reverse()).toEqual(titles);
  }
}

/** A machine outside the organisations, with copies of the keys of org1. */
class Thief {
  readonly #host: Host;
  readonly #page: FoundingPage;

  constructor(host: Host, page: FoundingPage) {
    this.#host = host;
    this.#page = page;
  }

  destiny(words: string): Promise<string> {
    return this.#host.destiny(...words.split(" ")).end();
  }

  take(machine: string, file: string, name: string = file): void {
    copyFileSync(join(this.#page.project(machine), "keys", file), join(this.#host.folder, name));
  }

  /** Returns the server's card. */
  robServer(machine: string): { readonly hostKey: string } {
    const read = (path: string) => JSON.parse(readFileSync(this.#page.system(machine).rooted(path), "utf8"));
    const seeds = {
      "auditor.key": read("/etc/destiny/auditor.key").seed,
      "gateway.key": read("/var/lib/destiny/replica/replica.key").gatewaySeed,
    };
    for (const [name, seed] of Object.entries(seeds))
      writeFileSync(join(this.#host.folder, name), JSON.stringify({ format: 1, seed }), { mode: 0o600 });
    for (const file of ["issuer.key", "client.json", "client.key"]) this.take("admin1", file);
    return read("/var/lib/destiny/replica/member.json");
  }

  /** The output or the error of a call as a user whom this issuing key certifies. */
  async forge(issuer: string): Promise<string> {
    await this.destiny(
      `users certify bea --for user.key --role buyer --valid 1d --out user.cert --issuer ${issuer} --connect client.json`,
    );
    return this.#attempt(opening("forged", "user.key"));
  }

  /** Uses the keys of the issuer, the gateway and the auditor. */
  async attempts(): Promise<string[]> {
    return [
      await this.forge("issuer.key"),
      await this.#attempt("call newest {} --key gateway.key"),
      // Without a listed client's key, the command would give up before it asks a replica.
      await this.#attempt(`export --key auditor.key --client-key client.key --out ${Date.now()}.export`),
    ];
  }

  async expectRefusals(): Promise<void> {
    const refusals = [
      REFUSED_ISSUER,
      /ended with.*does not admit this key/s,
      /not an administrator's or an auditor's/,
    ];
    expect.soft(await this.attempts()).toEqual(refusals.map((each) => expect.stringMatching(each)));
  }

  #attempt(words: string): Promise<string> {
    return this.destiny(`${words} --connect client.json`).catch(String);
  }
}

/** No secret of an organisation's key files is in any file or output of another organisation. */
function expectSeparateSecrets(hosts: Hosts): void {
  const holdings = MACHINES.map((names) =>
    names
      .map((name) => hosts.named(name))
      .flatMap(({ folder, output }) => [...filesBelow(folder), { path: folder, bytes: Buffer.from(output) }]),
  );
  for (const own of holdings) {
    const secrets = own
      .filter(({ path }) => /\.key$|signer\.json$/.test(path))
      .flatMap(({ bytes }) => `${bytes}`.match(/(?<=(?:seed|secret)": ?"|PRIVATE KEY-----\n)\S{64}/gi) ?? []);
    // Administrator, client, auditor, two of the issuer, four of the replica, and two of its signer.
    expect.soft(new Set(secrets).size).toBeGreaterThanOrEqual(11);
    const leaks = holdings
      .filter((each) => each !== own)
      .flat()
      .filter(({ bytes }) => secrets.some((secret) => bytes.includes(secret)));
    expect.soft(leaks.map(({ path }) => path)).toEqual([]);
  }
}

/** Leaves out the packages, and the stores, which running replicas change. */
function filesBelow(folder: string): { readonly path: string; readonly bytes: Buffer }[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isFile()) return [{ path, bytes: readFileSync(path) }];
    return entry.isDirectory() && !["node_modules", "data"].includes(entry.name) ? filesBelow(path) : [];
  });
}
