import { expect, test } from "vitest";
import { z } from "zod";
import { collection, command, defineService, type NamedCommandContext, type RisingId } from "./index.ts";
import { testService } from "./testing.ts";

const idsOf = ({ id, risingId }: NamedCommandContext & RisingId) => ({ id, risingId });

const diary = defineService({
  name: "diary",
  collections: { notes: collection<number>() },
  commands: {
    note: command(z.int(), ({ notes }, number, { risingId }) => notes.insert(risingId, number)),
    plan(_state, at: number, { schedule }) {
      schedule(at, "note", at);
    },
    ids: (_state, _, context) => idsOf({ ...context }),
  },
});

test("a rising id is the agreed time and 160 bits of the call's id, in base 32", async () => {
  const now = Date.UTC(2030, 0);
  const { id, risingId } = await testService(diary, { now }).client("alice").ids();
  expect(risingId).toBe(
    ((BigInt(now) << 160n) | BigInt(`0x${id.slice(0, 40)}`)).toString(32).padStart(42, "0"),
  );
});

test("rising ids of calls and scheduled commands differ at one time, and sort by time", async () => {
  const tested = testService(diary, { now: 0 });
  const alice = tested.client("alice");
  const times = [9, 10, 31, 32, 2 ** 31, 2 ** 32, 2 ** 40];
  for (const at of times) {
    await Promise.all([alice.plan(at), alice.plan(at)]);
    tested.advance(at - tested.now);
    await Promise.all([alice.note(at), alice.note(at)]);
  }
  const noted = [...tested.state.notes.entries()].map(([, at]) => at);
  expect(noted).toEqual(times.flatMap((at) => [at, at, at, at]));
});
