import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { FakeReplica } from "@destiny/testkit/client/fake-replica";
import { ScriptedCluster } from "@destiny/testkit/client/scripted-cluster";
import { expect, onTestFinished, test } from "vitest";
import { ConnectError, OldClusterError } from "../client-errors.ts";
import type { ClusterDescription } from "../cluster-description.ts";
import { ProofVerifier } from "../proof-verifier.ts";
import type { ConnectOptions } from "./connect-options.ts";
import { openClient } from "./open-client.ts";

const scripted = new ScriptedCluster(3);
const proofs = new ProofVerifier(scripted.scheme, scripted.preamble);

/** The replicas in `welcoming` welcome every client, and answer its requests or else find them malformed. */
async function replicas(epoch: Partial<ClusterDescription>, { welcoming = [0, 1, 2], decodes = false } = {}) {
  const fakes = await Promise.all([0, 1, 2].map((id) => FakeReplica.listen(id)));
  for (const fake of fakes) {
    onTestFinished(() => fake.close());
    fake.script = (message, send) => {
      if (!welcoming.includes(fake.id)) return;
      if (message.type === "hello") send({ type: "welcome", replica: fake.id, coordinator: 0 });
      if (message.type !== "submit") return;
      const { request } = message;
      send(decodes ? scripted.proven(request) : scripted.refusal(request, RefusalCode.Malformed));
    };
  }
  const cluster = { ...scripted.description(fakes.map(({ address }) => address)), ...epoch };
  const open = async (options: Partial<ConnectOptions> = {}) => {
    const client = await openClient({ cluster, proofs, coordinator: 0, ...options });
    onTestFinished(() => client.close());
    return client;
  };
  return { open, types: () => fakes.flatMap(({ received }) => received.map(({ type }) => type)) };
}

test.each([8, undefined])(
  "a cluster of the level %s gets no request, and the error says what to do",
  async (featureLevel) => {
    const { open, types } = await replicas({ featureLevel });
    await expect(open()).rejects.toThrow(/feature level is below 9.*destiny migrate --check/);
    const unwaiting = await open({ awaitReplicas: false });
    for (const _ of ["waiting", "later"])
      await expect(unwaiting.submit(Uint8Array.of(1))).rejects.toThrow(OldClusterError);
    expect(types()).not.toContain("submit");
  },
);

test("one replica cannot make a client believe that an old epoch lasts", async () => {
  const { open } = await replicas({ featureLevel: 8 }, { welcoming: [0] });
  const error = await open({ connectMillis: 300 }).catch((thrown: unknown) => thrown);
  expect([error instanceof ConnectError, error instanceof OldClusterError]).toEqual([true, false]);
});

test("a description that has lost its level serves, unless the replicas cannot decode a request", async () => {
  const epoch = { featureLevel: undefined, epoch: 1 };
  const call = async (decodes: boolean) =>
    (await (await replicas(epoch, { decodes })).open()).submit(Uint8Array.of(1));
  await call(true);
  await expect(call(false)).rejects.toThrow(OldClusterError);
});
