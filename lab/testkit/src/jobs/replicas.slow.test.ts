import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { expect, test } from "vitest";
import { Simulation } from "../simulation.ts";
import { textsOf } from "../time/diary.ts";
import { ledgerWith } from "./ledger.ts";

const SECOND = 1_000_000;
const ROWS = 300;
const ledger = ledgerWith();

/** Each command of the job takes a round. */
function slowLedger(): Service {
  const service = ledger.create();
  service.state.setFeatureLevel?.(NEWEST_FEATURE_LEVEL);
  const apply = service.apply.bind(service);
  service.apply = (command, invocation) => {
    const [name, call] = JSON.parse(Buffer.from(command).toString());
    if (invocation?.work && name === "job:count") invocation.work.units += 12_000 * (call.count ?? 0);
    return apply(command, invocation);
  };
  return service;
}

test.each(["dqpbft", "destiny"])(
  "%s: a job goes on through a restart of all replicas and a state transfer",
  (name) => {
    const protocol = present(loadedProtocol(name), "a protocol");
    const n = protocol.faults(4).kind === "hybrid" ? 3 : 4;
    const parameters = { checkpointPeriod: 4, orderWindow: 8, disseminationWindow: 16 };
    const cluster = new Simulation({
      protocol,
      n,
      seed: 1,
      service: slowLedger,
      parameters,
      retryMicros: SECOND,
    });
    const { world } = cluster;
    const client = cluster.addClient(1);
    const status = (self: number) => cluster.replica(self).status();
    const visited = (self: number) => status(self).background?.jobs[0]?.visited ?? Number.NaN;
    const runUntil = (holds: () => boolean): void => {
      world.engine.run(world.engine.now + 120 * SECOND, holds);
      expect(holds()).toBe(true);
    };
    const call = (kind: OperationKind, body: Uint8Array): string[] => {
      const submission = client.submit([encodeOperation(kind, body)]);
      runUntil(() => submission.results !== null);
      return textsOf(submission.results);
    };
    const absent = n - 1;
    const others = Array.from({ length: absent }, (_, self) => self);

    call(OperationKind.Command, ledger.command("fill", ROWS));
    call(OperationKind.Command, ledger.command("start", { moves: true }));
    cluster.crash(absent);
    runUntil(() => visited(0) > ROWS / 3);
    for (const self of others) cluster.crash(self);
    for (const self of others) cluster.restart(self);
    runUntil(() => visited(0) > (2 * ROWS) / 3);
    cluster.restart(absent);
    runUntil(
      () => status(absent).transfers > 0 && [...others, absent].every((self) => Number.isNaN(visited(self))),
    );

    expect(call(OperationKind.Query, ledger.query("visits"))).toEqual([`${ROWS}`]);
    world.run(5 * SECOND);
    const { executed, checkpoint } = status(0);
    world.run(5 * SECOND);
    expect([status(absent).executed, status(absent).checkpoint]).toEqual([executed, checkpoint]);
  },
);
