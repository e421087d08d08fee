import type { LinkUser } from "@destiny/client/links/link-user";
import { KEY_VALUE } from "@destiny/core/key-value/key-value";
import { expect, test } from "vitest";
import { LocalClients } from "../host/local-clients.ts";
import { type GatewayParts, localLinksOf } from "./own-gateway.ts";

test.each([
  [KEY_VALUE.name, true],
  ["bank", false],
])("the gateway of %s has a local link only to its own replica, and trusts it: %s", (name, isTrusted) => {
  const configuration = { self: { certificate: { fingerprint: "own" } } };
  const parts = {
    replica: { configuration, localClients: new LocalClients() },
    services: { versions: [{ name }] },
  };
  const open = localLinksOf(parts as unknown as GatewayParts);
  const [own, other] = ["own", "other"].map((fingerprint, id) =>
    open({ id, clientHost: "127.0.0.1", clientPort: 1, fingerprint }, 0, { client: "gateway" } as LinkUser),
  );
  expect([own?.isTrusted, other]).toEqual([isTrusted, null]);
});
