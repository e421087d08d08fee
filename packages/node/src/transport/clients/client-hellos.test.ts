import { setImmediate as nextTurn } from "node:timers/promises";
import type { SignedHello } from "@destiny/core/wire/clients/signed-hello";
import { CLUSTER, numberedClient } from "@destiny/testkit/client/numbered-clients";
import { expect, test, vi } from "vitest";
import { createReplicaCertificate } from "../../identity/certificates.ts";
import type { ClientConnection } from "./client-connection.ts";
import { ClientHellos } from "./client-hellos.ts";
import { HELLOS_PER_TURN } from "./hello-queue.ts";
import { DEFAULT_CLIENT_LIMITS } from "./options.ts";

test("users' first hellos take turns by issuer and address, and invented issuers share one turn", async () => {
  const { certPem } = await createReplicaCertificate({ replica: 0, cluster: "test", hosts: [] });
  const users = { refusalOfIssuer: (key: string) => (["crowd", "modest"].includes(key) ? null : undefined) };
  const hellos = new ClientHellos({
    options: { cluster: CLUSTER, certPem, users },
    limits: DEFAULT_CLIENT_LIMITS,
    registry: { has: () => false, addConnection: vi.fn(), connections: 0 },
  } as never);
  const hello = { client: numberedClient(1).client, cluster: CLUSTER, signature: new Uint8Array(64) };
  const ignored = {
    binding: "b".repeat(32),
    pause: vi.fn(),
    resume: vi.fn(),
    endHandshake: vi.fn(),
    onHelloHeld: vi.fn(),
  };
  // No signature is valid, so each check ends with a refusal.
  const checked: string[] = [];
  const greet = (issuer: string, source: string): void =>
    hellos.onHello(
      {
        ...ignored,
        source,
        clients: new Set(),
        refuse: () => checked.push(source),
      } as unknown as ClientConnection,
      { ...hello, registration: { certificate: { issuer } } } as SignedHello,
    );
  for (let index = 0; index < 50; index += 1) {
    greet("crowd", `employee ${index}`);
    greet(`invented ${index}`, `stranger ${index}`);
    greet("modest", "impostor");
  }
  greet("modest", "office");
  expect(checked.splice(0)).toHaveLength(HELLOS_PER_TURN);
  await nextTurn();
  expect(checked.slice(0, 6)).toContain("office");
});
