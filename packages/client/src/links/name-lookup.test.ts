import { expect, test } from "vitest";
import { addressesInHosts, NameLookup } from "./name-lookup.ts";

const never = new Promise<never>(() => undefined);

test("a name whose server is silent keeps no other name waiting", async () => {
  // As the thread pool does: what is asked waits until those before it are done.
  let last: Promise<unknown> = Promise.resolve();
  const system = (host: string): Promise<string[]> => {
    const answer = last.then(() => (host === "dead" ? never : ["10.0.0.9"]));
    last = answer;
    return answer;
  };
  const direct = async (host: string): Promise<string[]> => (host === "dead" ? never : ["10.0.0.1"]);
  const names = new NameLookup({ system, direct, patienceMillis: 20 });
  void names.find("dead");
  expect(await names.find("alive")).toEqual(["10.0.0.1"]);
});

test("the system is asked once at a time for each name, and its answer counts if it comes soon", async () => {
  const asked: string[] = [];
  const system = async (host: string): Promise<string[]> => {
    asked.push(host);
    return ["10.0.0.1", "::1"];
  };
  const names = new NameLookup({ system, direct: () => never, patienceMillis: 10_000 });
  expect(await Promise.all([names.find("a"), names.find("a"), names.find("b")])).toHaveLength(3);
  expect(asked).toEqual(["a", "b"]);
  expect(await names.find("a")).toEqual(["10.0.0.1", "::1"]);
  expect(asked).toEqual(["a", "b", "a"]);
});

test.each([
  ["is silent", () => never],
  ["knows nothing", () => Promise.reject(new Error("getaddrinfo EAI_AGAIN a"))],
])("while the name server %s, the last known addresses do", async (_, trouble) => {
  const answers = [async () => ["10.0.0.1"], trouble];
  const system = (): Promise<string[]> => answers.shift()?.() ?? never;
  const names = new NameLookup({ system, direct: () => never, patienceMillis: 20 });
  expect(await names.find("a")).toEqual(["10.0.0.1"]);
  expect(await names.find("a")).toEqual(["10.0.0.1"]);
});

test("a name that nobody knows is refused with the system's words", async () => {
  const system = async (): Promise<string[]> => {
    await new Promise((resolve) => setTimeout(resolve, 30));
    throw new Error("getaddrinfo ENOTFOUND a");
  };
  const names = new NameLookup({ system, direct: async () => [], patienceMillis: 5 });
  await expect(names.find("a")).rejects.toThrow("ENOTFOUND");
});

test("a hosts file is read as people write it", () => {
  const text = [
    "127.0.0.1\tlocalhost",
    "  10.0.0.1   replica-0.Example.org replica-0 # the old machine",
    "#10.0.0.2 replica-0",
    "fe80::1%eth0 replica-0",
    "nonsense replica-0",
    "",
  ].join("\r\n");
  expect(addressesInHosts(text, "Replica-0")).toEqual(["10.0.0.1", "fe80::1%eth0"]);
  expect(addressesInHosts(text, "replica-1")).toEqual([]);
});
