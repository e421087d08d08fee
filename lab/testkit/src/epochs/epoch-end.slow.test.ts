import type { Protocol } from "@destiny/core/catalogue";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { Request } from "@destiny/core/wire/clients/request";
import type { Handover } from "@destiny/core/wire/members/handover";
import { endsEpoch, handoverChecks } from "@destiny/core/wire/members/handover";
import { readyFields } from "@destiny/core/wire/members/ready";
import { digestOfReconfiguration, encodeReconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { approvalStatement, requestStatement } from "@destiny/core/wire/statement";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import type { World } from "@destiny/simulator/cluster/world";
import { expect, test } from "vitest";
import { Simulation } from "../simulation.ts";

const N = 4;
const SECOND = 1_000_000;
const epochOf = ({ trust }: World) => ({
  number: 0,
  slotsBefore: 0,
  administrators: { keys: [trust.clientKey(900)], threshold: 1 },
});

/** Stops the last replica once it has saved data, and lets the others run further than it can replay. */
function leaveBehind(simulation: Simulation<KeyValue>): void {
  const client = simulation.addClient(0);
  for (let slot = 0; slot < 120; slot += 1) {
    if (slot === 20) simulation.crash(N - 1);
    client.submit([encodeOperation(OperationKind.Command, encodePut(`key ${slot}`, Uint8Array.of(slot)))]);
    simulation.world.run(SECOND / 10);
  }
}

/**
 * Ends the first epoch of a cluster in which a client keeps writing. Returns the handover of each replica.
 * The last one may be down.
 */
function endEpoch(protocol: Protocol, isLastDown = false) {
  const handovers = new Map<number, Handover>();
  const simulation = new Simulation({
    protocol,
    n: N,
    seed: 1,
    epoch: epochOf,
    retryMicros: SECOND / 4,
    parameters: isLastDown ? { checkpointPeriod: 8, orderWindow: 16 } : {},
    service: () => new KeyValue(),
    tap: {
      perform: (_host, effect) => [effect],
      leave: ({ self }, effect) => {
        if (effect.type === "epoch" && effect.news.type === "handover")
          handovers.set(self, effect.news.handover);
      },
    },
  });
  const { world } = simulation;
  const { trust } = world;
  const required = trust.identities?.(0, world.host(0).subsystem).genesis.map(({ hostKey }) => hostKey) ?? [];
  if (isLastDown) {
    required.pop();
    leaveBehind(simulation);
  }
  const change = { epoch: 1, serial: 1, description: Uint8Array.of(1), required };
  const digest = digestOfReconfiguration(change, digestOf);
  const key = trust.clientKey(900);
  const signature = trust.clientSigner(key)(approvalStatement(trust.preamble, digest));
  simulation
    .addClient(0)
    .submit([encodeReconfiguration({ change, digest, approvals: [{ key, signature, valid: null }] })]);
  world.run(2 * SECOND);
  const writer = simulation.addClient(1);
  for (let count = 0; count < 200; count += 1) writer.submit([Uint8Array.of(1)]);
  for (const [self, hostKey] of required.entries()) {
    const request = Request.create(
      readyFields(hostKey, { epoch: 1, serial: 1, change: digest }),
      digestOf,
      (signed) => trust.clientSigner(hostKey)(requestStatement(trust.preamble, signed)),
    );
    expect(handovers.size).toBe(0);
    world.host(self).act((driven) => driven.sayReady?.(request));
    world.run(SECOND);
  }
  return { simulation, writer, handovers };
}

test.each(ALL_PROTOCOLS)("$name: the last Ready ends the epoch with one handover", (protocol) => {
  const { simulation, writer, handovers } = endEpoch(protocol);
  const { world } = simulation;
  expect(handovers.size).toBe(N);
  expect(new Set([...handovers.values()].map(({ slot, state }) => `${slot} ${state}`)).size).toBe(1);
  const handover = handovers.get(0) as Handover;
  const checks = handoverChecks(handover, digestOf);
  const verdicts = checks.map((check) => world.trust.holds(check));
  expect(applyVerdicts(checks, verdicts)).toBe(true);
  expect(endsEpoch(handover, epochOf(world), digestOf)).toBe(true);

  const { outstanding } = writer;
  expect(outstanding).toBeGreaterThan(0);
  simulation.crash(2);
  handovers.delete(2);
  simulation.restart(2);
  world.run(5 * SECOND);
  expect(writer.outstanding).toBe(outstanding);
  expect(simulation.replica(2).status().epoch.finalSlot).toBe(handover.slot);
  expect(handovers.get(2)?.state).toBe(handover.state);
  expect(world.reports).toEqual([]);
});

test("a replica that has missed the end fetches the state, and restarts from it", () => {
  const { simulation, handovers } = endEpoch(ALL_PROTOCOLS[0] as Protocol, true);
  const last = N - 1;
  simulation.restart(last);
  simulation.world.run(10 * SECOND);
  expect(simulation.replica(last).status().transfers).toBe(1);
  simulation.crash(last);
  handovers.delete(last);
  simulation.restart(last);
  simulation.world.run(5 * SECOND);
  expect(handovers.get(last)).toMatchObject({ state: handovers.get(0)?.state, slot: handovers.get(0)?.slot });
  expect(simulation.service(last).state.get("key 100")).toEqual(Uint8Array.of(100));
});
