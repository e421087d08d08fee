import { expect, test } from "vitest";
import { Misbehaviour } from "../kernel/misbehaviour.ts";
import type { Effect } from "./effects.ts";
import { Jobs } from "./jobs.ts";
import { Port } from "./port.ts";
import { ShareCollection } from "./share-collection.ts";

const CLAIM = { type: "read", subject: "question", answer: "a" } as const;
const AGGREGATE = Uint8Array.of(9);

test("one job runs at a time, and the sender of an invalid share is reported and left out of the next job", () => {
  const effects: Effect[] = [];
  const jobs = new Jobs(new Port(effects, 0));
  const shares = new ShareCollection();
  const aggregates: (Uint8Array | null)[] = [];
  const add = (signer: number): number[] | undefined => {
    shares.add(signer, "a", Uint8Array.of(signer));
    const supporting = shares.acquire("a", 2);
    if (supporting !== null) jobs.combineFrom(shares, CLAIM, supporting, (each) => aggregates.push(each));
    return supporting?.map((share) => share.signer);
  };

  expect([add(0), add(1), add(2)]).toEqual([undefined, [0, 1], undefined]);
  jobs.complete(1, { type: "combined", aggregate: null, culprits: [1] });
  expect(add(1)).toEqual([0, 2]);
  jobs.complete(2, { type: "combined", aggregate: AGGREGATE, culprits: [] });

  expect(aggregates).toEqual([null, AGGREGATE]);
  expect(effects.filter(({ type }) => type === "report")).toEqual([
    { type: "report", peer: 1, reason: Misbehaviour.BadShare },
  ]);
});
