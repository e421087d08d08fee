import type { Protocol } from "@destiny/core/catalogue";
import type { Micros } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import type { Parameters } from "@destiny/core/parameters";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { TESTED_PROTOCOLS } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { planOf } from "../campaign/subject.ts";
import { Harness } from "../harness/harness.ts";

const N = 4;
const SECOND = 1_000_000;
/** Far below the 400 ms after which a second collector helps, and the second after which a client retries. */
const PROMPT = 150_000;
const PUT = encodeOperation(OperationKind.Command, encodePut("key", Uint8Array.of(1)));

/** A cluster with proven replies and the library's sessions as clients, one at each replica. */
class Scene {
  readonly harness: Harness;
  /** The kinds of replies that replicas have sent. */
  readonly kinds = new Set<string>();

  constructor(protocol: Protocol, parameters: Partial<Parameters> = {}) {
    const plan = {
      ...planOf({ protocol, n: N }, 1),
      parameters: { replies: "proven", checkpointPeriod: 4, ...parameters },
      latency: { min: 200, max: 2_000 },
      delays: { diskMicros: 100, verifyMicros: 0, certifyMicros: 50, combineMicros: 100 },
      retryMicros: SECOND,
      homes: [0, 1, 2, 3],
      decisions: [],
    } as const;
    this.harness = new Harness({ plan, protocol, faulty: new Set() });
    this.harness.watch([{ replied: (_self, { type }) => void this.kinds.add(type) }]);
    this.harness.start();
    this.run(SECOND);
  }

  run(span: Micros): void {
    this.harness.world.run(span);
  }

  /** Every client makes `count` calls, one in each `pause`. Returns the longest time to an answer. */
  call(count: number, pause: Micros, patience = SECOND): Micros {
    const { clients } = this.harness;
    for (let round = 0; round < count; round += 1) {
      for (const client of clients) {
        client.submit([PUT]);
        this.run(pause / N);
      }
    }
    this.run(patience);
    const calls = clients.flatMap((client) => client.calls.slice(-count));
    return Math.max(...calls.map(({ submittedAt, answer }) => (answer?.at ?? Infinity) - submittedAt));
  }
}

test.each(TESTED_PROTOCOLS)("$name: every client gets its proof at once, and needs no retry", (protocol) => {
  const scene = new Scene(protocol);
  // MirBFT's turns have 16 slots here, so its clients change their leader several times.
  expect(scene.call(20, 40_000)).toBeLessThan(PROMPT);
  expect(scene.kinds).toContain("proven");
  expect(scene.harness.world.reports).toEqual([]);
});

test.each(TESTED_PROTOCOLS)(
  "$name: proofs come at once again after the first collector has crashed",
  (protocol) => {
    const scene = new Scene(protocol);
    scene.call(1, 4_000, 2_000);
    scene.harness.crash(0);
    expect(scene.call(6, 40_000, 30 * SECOND)).toBeLessThan(30 * SECOND);
    // HotStuff waits for the timeout in every view of the crashed leader.
    const limit = protocol.name === "chained-hotstuff" ? 20 * SECOND : PROMPT;
    scene.kinds.clear();
    expect(scene.call(4, 100_000, limit)).toBeLessThan(limit);
    expect(scene.kinds).toContain("proven");
  },
);

test("prime: a slot with more batches than there are replicas has a proof for each", () => {
  const scene = new Scene(present(loadedProtocol("prime"), "Prime"), { orderEntriesMax: 1, batchBytes: 1 });
  scene.call(1, 4_000);
  expect(scene.call(4, 400)).toBeLessThan(PROMPT);
  expect(scene.harness.world.reports).toEqual([]);
});
