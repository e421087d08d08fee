import { present } from "@destiny/core/kernel/invariant";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { sharedCores } from "./shared-cores.ts";

test("of three replicas that work at once on two cores, the third waits for a core", () => {
  const protocol = present(loadedProtocol("destiny"), "a protocol");
  const create = sharedCores({ protocol, replicas: 3, cores: 2, bytes: 100, hasListCertificates: true });
  const [first = 0, ...others] = [0, 1, 2].map((self) => create(self, () => null).handleOwn("expiry", [], 0));
  expect(first).toBeGreaterThan(0);
  expect(others).toEqual([first, 2 * first]);
});
