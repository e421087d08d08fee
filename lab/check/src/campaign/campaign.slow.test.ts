import { present } from "@destiny/core/kernel/invariant";
import type { OrderingProtocol } from "@destiny/core/ordering/orderer";
import { loadedProtocol } from "@destiny/protocols/catalogue";
import { intercept } from "@destiny/simulator/recording/intercept";
import { expect, test } from "vitest";
import { playSeeds } from "./campaign.ts";
import { replay } from "./replay.ts";
import { playSeed, type Subject } from "./subject.ts";

test("one seed, one run", () => {
  const subject = { protocol: present(loadedProtocol("destiny"), "a protocol"), n: 3 };
  const hashes = [7, 7, 8].map((seed) => playSeed(subject, seed).traceHash);
  expect(hashes[0]).toBe(hashes[1]);
  expect(hashes[0]).not.toBe(hashes[2]);
});

test("the canary: a protocol that lets one replica forget an entry now and then is caught, and the seed shrunk", () => {
  const protocol = present(loadedProtocol("single-linear-hybster"), "a protocol");
  const subject: Subject = { protocol: { ...protocol, ordering: forgetful(protocol.ordering) }, n: 5 };
  const { failures } = playSeeds(subject, { first: 1, last: 2 });
  const [first] = failures;
  expect(first?.finding?.oracle).toBe("S1 agreement");
  const shrunk = replay(subject, first?.seed ?? 1);
  const { plan, decisions, decisionsDrawn } = shrunk;
  expect(shrunk.shrunkFinding?.oracle).toBe("S1 agreement");
  expect(decisions.length).toBeLessThan(decisionsDrawn / 2);
  expect(plan.n).toBe(3);
  expect(plan.homes.length).toBeLessThanOrEqual(2);
});

/** Replica 1 does not execute every fifth slot. */
function forgetful(ordering: OrderingProtocol): OrderingProtocol {
  return {
    ...ordering,
    create: (context) => {
      if (context.self !== 1) return ordering.create(context);
      const superior = intercept(context.superior, {
        execute(delivery) {
          if (delivery.seq % 5 !== 0) context.superior.execute(delivery);
        },
      });
      return ordering.create({ ...context, superior });
    },
  };
}
