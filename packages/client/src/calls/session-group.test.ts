import { defaultCoordinatorOf } from "@destiny/core/replica/state/clients/client-table";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import { FakeReplica } from "@destiny/testkit/client/fake-replica";
import { ScriptedCluster } from "@destiny/testkit/client/scripted-cluster";
import { expect, onTestFinished, test } from "vitest";
import { ProofVerifier } from "../proof-verifier.ts";
import { withDefaults } from "./connect-options.ts";
import { openClient } from "./open-client.ts";
import { spreadWhenAdvised } from "./session-group.ts";

const scripted = new ScriptedCluster(3);
/** A call for a receipt is a request of its own. */
const alone = () => ({
  deadlineMillis: 20_000,
  receipt: { isWanted: true, isSent: false, refusal: undefined },
});
const PATIENT = { timeout: 20_000 };

async function begin() {
  const fakes = await Promise.all([0, 1, 2].map((id) => FakeReplica.listen(id)));
  const identities = new Set<string>();
  const counts = [0, 0, 0];
  for (const fake of fakes) {
    onTestFinished(() => fake.close());
    fake.script = (message, send) => {
      if (message.type === "hello")
        send({ type: "welcome", replica: fake.id, coordinator: defaultCoordinatorOf(message.client, 3) });
      if (message.type !== "submit") return;
      identities.add(identityOf(message.request.client));
      counts[fake.id] = (counts[fake.id] ?? 0) + 1;
      send(scripted.proven(message.request));
    };
  }
  const cluster = scripted.description(fakes.map(({ address }) => address));
  const proofs = new ProofVerifier(scripted.scheme, scripted.preamble);
  const client = await openClient({ cluster, proofs, coordinator: 0, retryMillis: 8_000 });
  onTestFinished(() => client.close());
  spreadWhenAdvised(client);
  const submitSix = async (): Promise<number[]> => {
    counts.fill(0);
    await Promise.all(Array.from({ length: 6 }, () => client.calls.execute(Uint8Array.of(1), alone())));
    return counts;
  };
  return { fakes, client, identities, submitSix };
}

test("a group uses one coordinator, after advice all that it reaches, and closes with its client", async () => {
  const { fakes, client, identities, submitSix } = await begin();
  expect(await submitSix()).toEqual([6, 0, 0]);
  await fakes[1]?.close();
  client.listener?.advised(0);
  await expect.poll(submitSix, PATIENT).toEqual([3, 0, 3]);
  expect([...identities]).toEqual([client.id]);
  await client.close();
  await expect.poll(() => fakes[2]?.connections, PATIENT).toBe(0);
});

test("a client that names its coordinator, or keeps the assigned one, follows no advice", async () => {
  const { cluster } = (await begin()).client;
  const choices = [{}, { coordinator: 1 }, { coordinator: "assigned" }] as const;
  expect(choices.map((each) => withDefaults({ cluster, ...each }).followsAdvice)).toEqual([
    true,
    false,
    false,
  ]);
});
