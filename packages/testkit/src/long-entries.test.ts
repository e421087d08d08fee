import { findProtocol } from "@destiny/core/catalogue";
import { present } from "@destiny/core/kernel/invariant";
import { Transit } from "@destiny/core/kernel/transit";
import { newClusterParameters } from "@destiny/core/parameters";
import type { Invocation } from "@destiny/core/service/interface/invocation";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { expect, onTestFinished, test, vi } from "vitest";
import { commandOf, Ledger } from "./cluster.ts";
import { Simulation } from "./simulation.ts";

const [MILLI, SECOND] = [1_000, 1_000_000];
const N = 4;
const LONG_MICROS = 600 * MILLI;

class Worker extends Ledger {
  override apply(operation: Uint8Array, invocation?: Invocation): Uint8Array {
    if (invocation?.work && decodeUtf8(operation) === "long") invocation.work.units += 600_000;
    return super.apply(operation);
  }
}

/** Starts a cluster whose O-primary becomes slow after one command. Returns the seconds until it is replaced. */
function secondsOfSlowPrimary(command: string): number {
  let lag = 0;
  const options = {
    ...{ protocol: present(findProtocol("dqpbft"), "a protocol"), n: N, seed: 1, mesh: { rates: [] } },
    parameters: newClusterParameters(N),
    latency: () => ({ micros: (from: number) => MILLI + (from === 0 ? lag : 0) }),
    service: () => new Worker(),
  };
  const cluster = new Simulation(options);
  const clients = [1, 2, 3].map((coordinator) => cluster.addClient(coordinator));
  cluster.run(SECOND);
  cluster.addClient(1).submit([commandOf(command)]);
  cluster.run(100 * MILLI);
  lag = 300 * MILLI;
  let tenths = 0;
  for (; tenths < 300 && cluster.replica(1).status().instances[N]?.primary === 0; tenths += 1) {
    for (const client of clients) if (client.outstanding === 0) client.submit([commandOf("short")]);
    cluster.run(100 * MILLI);
  }
  return tenths / 10;
}

test("only an entry with much work excuses a slow O-primary, and only for eight times its duration", () => {
  const { onLongEntry } = Transit.prototype;
  // Simulated time stands still during an execution.
  const reports = vi.spyOn(Transit.prototype, "onLongEntry").mockImplementation(function (this: Transit, at) {
    onLongEntry.call(this, at - LONG_MICROS);
  });
  onTestFinished(() => reports.mockRestore());

  const usual = secondsOfSlowPrimary("short");
  expect(reports).not.toHaveBeenCalled();
  const gained = secondsOfSlowPrimary("long") - usual;
  expect(gained).toBeGreaterThan(2);
  expect(gained).toBeLessThan((9 * LONG_MICROS) / SECOND);
});
