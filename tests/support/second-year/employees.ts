import { generateKeyPairSync, sign } from "node:crypto";
import { join } from "node:path";
import { type Grant, type SignInRequests, signedStep } from "@destiny/client/users/sign-in-messages";
import type * as Destiny from "destiny";
import { onTestFinished } from "vitest";
import { CLIENT, type TestProvider } from "../browsers/identity-provider.ts";
import { pause, until } from "../until.ts";
import type { Consortium } from "./consortium.ts";

export const PAGE = "https://registry.example.org/";
/** The pause between two calls of an employee. */
const PAUSE_MILLIS = 400;

/** Where the employees of one organisation sign in. */
export interface Office {
  readonly consortium: Consortium;
  readonly provider: TestProvider;
  readonly organisation: string;
  readonly gateway: string;
}

export async function openOffice(
  consortium: Consortium,
  provider: TestProvider,
  organisation: string,
): Promise<Office> {
  const settings = {
    issuerFile: "issuer.key",
    provider: provider.url,
    clientId: CLIENT.id,
    clientSecretFile: "secret",
  };
  consortium.write(`${organisation}/secret`, CLIENT.secret);
  consortium.write(
    `${organisation}/sign-in.json`,
    JSON.stringify({ ...settings, pages: [PAGE], roles: { clerk: ["clerks"] } }),
  );
  const program = consortium.start(
    `gateway of ${organisation}`,
    `gateway --connect ${organisation}/client.json --sign-in ${organisation}/sign-in.json --listen 127.0.0.1:0`,
  );
  const address = (): string => /listens on (\S+)/.exec(program.output)?.[1] ?? "";
  await until("the gateway is ready", async () => (await fetch(`${address()}/readyz`)).ok);
  return { consortium, provider, organisation, gateway: address() };
}

/** Takes a page's steps of the sign-in, and returns the options for `connect`. */
async function signIn({ provider, gateway }: Office, name: string) {
  const { privateKey } = generateKeyPairSync("ed25519");
  const { d = "", x = "" } = privateKey.export({ format: "jwk" });
  const ask = async (step: keyof SignInRequests, request: object) => {
    const content = JSON.stringify(request);
    const key = Buffer.from(x, "base64url").toString("hex");
    const body = JSON.stringify({
      content,
      key,
      signature: sign(null, signedStep(step, content), privateKey).toString("hex"),
    });
    const response = await fetch(`${gateway}/sign-in/${step}`, { method: "POST", body });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as Grant & { url: string };
  };
  provider.accounts.set(name, ["clerks"]);
  const { url } = await ask("begin", { page: PAGE, asksAgain: false });
  let grant = await ask("finish", { answer: await provider.logIn(url, name) });
  const certificate = async (): Promise<string> => {
    grant = await ask("renew", { session: grant.session });
    return grant.certificate;
  };
  return { key: Uint8Array.from(Buffer.from(d, "base64url")), certificate };
}

/** The calls and events of the registry's first version. */
function firstVersion({ defineService, event }: typeof Destiny) {
  return defineService({
    name: "registry",
    initial: () => ({}),
    events: { registered: event<{ id: string }>() },
    commands: { register: (_, _parcel: object) => "" },
    queries: { count: (_, _owner: string) => 0, newest: (_, _owner: string) => "" },
  });
}

/** What one employee has seen. */
export interface Employee {
  readonly registered: string[];
  readonly events: string[];
  readonly failures: unknown[];
  liveCount: number;
  lastResult: string;
  longestMillis: number;
  /** Registers one parcel, and finds it through an index. */
  work(): Promise<void>;
  /** Ends the calls. The connection and its streams stay open. */
  stop(): Promise<void>;
}

/** Signs in, and then calls and watches over one connection, with the packed library for Node or for browsers. */
export async function hire(office: Office, name: string, entry: "index" | "browser"): Promise<Employee> {
  const { consortium, organisation, gateway } = office;
  const library: typeof Destiny = await import(
    join(consortium.project, `node_modules/destiny/lib/destiny/dist/${entry}.js`)
  );
  const options = { ...(await signIn(office, name)), ...(entry === "browser" && { gateways: gateway }) };
  const db = await library.connect(JSON.parse(consortium.read(`${organisation}/client.json`)), options);
  const service = firstVersion(library);
  let isStopped = false;
  const timed = async <T>(call: PromiseLike<T>): Promise<T> => {
    const began = performance.now();
    const value = await call;
    employee.longestMillis = Math.max(employee.longestMillis, performance.now() - began);
    return value;
  };
  const employee: Employee = {
    registered: [],
    events: [],
    failures: [],
    liveCount: 0,
    lastResult: "",
    longestMillis: 0,
    async work() {
      const id = `${name}-${100_000 + this.registered.length}`;
      this.lastResult = await timed(
        service(db).register({ id, serial: id, seal: id, owner: name, euros: 3 }),
      );
      this.registered.push(id);
      const newest = await timed(service(db).newest(name));
      if (newest !== id) throw new Error(`the index gives ${newest} instead of ${id}`);
    },
    async stop() {
      isStopped = true;
      await working;
    },
  };
  const keep = (task: () => Promise<void>) => task().catch((error) => employee.failures.push(error));
  const working = keep(async () => {
    for (; !isStopped; await pause(PAUSE_MILLIS)) await employee.work();
  });
  void keep(async () => {
    for await (const count of db.live(service).count(name)) employee.liveCount = count;
  });
  void keep(async () => {
    for await (const { data } of db.events(service)) employee.events.push(data.id);
  });
  onTestFinished(() => db.close());
  return employee;
}
