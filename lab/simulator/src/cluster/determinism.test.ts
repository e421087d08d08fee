import { present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { Simulation } from "@destiny/testkit/simulation";
import { expect, test } from "vitest";
import { uniformLatency } from "../network/latency.ts";

/**
 * The trace hash of seed 42. It changes whenever replicas send other messages or at other times. Find out why
 * before you update it.
 */
const GOLDEN = "c2ea0c916f304fce";

/** Twenty seconds of a cluster with jitter, loss and a crash. */
function traceOf(seed: number): string {
  const simulation = new Simulation({
    protocol: present(loadedProtocol("destiny"), "the protocol of the paper"),
    n: 5,
    seed,
    latency: (random) => uniformLatency(1_000, 30_000, random),
    service: () => new KeyValue(),
    retryMicros: 1_000_000,
    parameters: { checkpointPeriod: 4 },
  });
  const { world } = simulation;
  const loss = world.random.fork(7);
  const losing = world.network.drop(() => loss.chance(0.05));
  for (let coordinator = 0; coordinator < 5; coordinator += 1) {
    const client = simulation.addClient(coordinator);
    for (let i = 0; i < 20; i += 1) {
      const put = encodePut(`key ${i}`, Uint8Array.of(coordinator));
      world.engine.after(
        i * 100_000,
        () => void client.submit([encodeOperation(OperationKind.Command, put)]),
      );
    }
  }
  world.engine.after(1_500_000, () => simulation.crash(3));
  world.engine.after(2_500_000, () => simulation.restart(3));
  world.run(4_000_000);
  losing.lift();
  world.run(16_000_000);
  expect(simulation.replica(0).status().commands).toBe(100);
  return world.trace.hash;
}

test("one seed, one run: the trace hash is the same again, and another one for another seed", () => {
  expect(traceOf(1)).toBe(traceOf(1));
  expect(traceOf(2)).not.toBe(traceOf(1));
});

test("the golden trace: the same on every machine, until what is sent or when is changed on purpose", () => {
  expect(traceOf(42)).toBe(GOLDEN);
});
