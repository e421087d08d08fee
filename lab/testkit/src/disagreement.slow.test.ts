import { crc32 } from "node:zlib";
import type { Protocol } from "@destiny/core/catalogue";
import type { Parameters } from "@destiny/core/parameters";
import { Disagreement } from "@destiny/core/replica/base/disagreement";
import type { Replica } from "@destiny/core/replica/replica";
import type { ExecutedCalls } from "@destiny/core/replica/replies/result-comparison";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import type { ReplicaParts } from "@destiny/simulator/cluster/replica-cluster";
import { expect, test } from "vitest";
import { commandOf, Ledger } from "./cluster.ts";
import { Simulation } from "./simulation.ts";

/** Replica 3 runs this service. It is no coordinator in these tests, and so collects no shares. */
class OtherLedger extends Ledger {
  override apply(operation: Uint8Array): Uint8Array {
    const result = super.apply(operation);
    return decodeUtf8(operation).startsWith("odd") ? Uint8Array.of(9) : result;
  }
}

class Comparing extends Simulation<Ledger> {
  protected override createReplica(parts: ReplicaParts<Ledger>): Replica {
    let last: ExecutedCalls | null = null;
    return super.createReplica({
      ...parts,
      lastCalls: () => last,
      onResults: (_, executed) => {
        const checksums = executed.flatMap(({ results }) => results.map((result) => crc32(result)));
        last = { requests: executed.map(({ request }) => request), checksums };
      },
    });
  }
}

function run(protocol: Protocol, parameters: Partial<Parameters>, commands: string[]) {
  const service = (self: number): Ledger => (self === 3 ? new OtherLedger() : new Ledger());
  const cluster = new Comparing({ protocol, n: 4, seed: 1, parameters, service, retryMicros: 200_000 });
  const client = cluster.addClient(0);
  client.submit([commandOf("same")]);
  cluster.run(1_100_000);
  client.submit(commands.map(commandOf));
  try {
    cluster.run(500_000);
  } catch (error) {
    if (!(error instanceof Disagreement)) throw error;
    return error.difference;
  }
  throw new Error("no replica has stopped");
}

test.each(ALL_PROTOCOLS)(
  "$name: a replica with another result stops, and knows the first such call",
  (protocol) => {
    for (const replies of ["plain", "proven"] as const) {
      const { kind, peers, call } = run(protocol, { replies }, ["a", "odd 1", "odd 2"]);
      expect([kind, peers.length, peers.includes(3)]).toEqual(["result", 2, false]);
      expect([...(call?.operation ?? [])]).toEqual([...commandOf("odd 1")]);
    }
  },
);
