import { Fetching, type FetchingOptions } from "@destiny/protocols/hotstuff/fetching";
import { Repair, type RepairOptions } from "@destiny/protocols/prime/repair";
import { expect, test, vi } from "vitest";
import { FaultModel } from "../kernel/fault-model.ts";
import { Blame, type BlameOptions } from "./suspicion/blame.ts";
import { Duty } from "./suspicion/stopwatches.ts";
import type { WatchOptions } from "./suspicion/watch-options.ts";

const openPort = () => ({ send: vi.fn(), broadcast: vi.fn(), setTimer: vi.fn() });
const BUSY = {
  self: 0,
  n: 4,
  faults: FaultModel.byzantine(4),
  transit: { isAnySending: true, roundTrip: 900_000 },
};

test("HotStuff asks for a missing block after 20 ticks of busy links", () => {
  const port = openPort();
  const chain = { committed: { seq: 0 }, get: () => undefined };
  const fetching = new Fetching({ ...BUSY, port, chain, heightsMax: 9 } as unknown as FetchingOptions);
  fetching.want({ digest: "d", seq: 1 }, 1);
  let ticks = 0;
  for (; ticks < 99 && port.send.mock.calls.length === 0; ticks += 1) fetching.onTimer();
  expect(ticks).toBe(20);
});

test("Prime looks for missing batches at the eighth tick of busy links", () => {
  const empty = { preOrdering: { reached: [], streams: [] }, summaries: { rows: [] }, ordered: () => [] };
  const repair = new Repair({ ...BUSY, ...empty, port: openPort() } as unknown as RepairOptions);
  expect(Array.from({ length: 9 }, () => repair.tick(0)).indexOf(false)).toBe(7);
});

test("a tick of the failure detector lasts at least one round trip", () => {
  const port = openPort();
  const parameters = { suspicionDelay: 800_000, graceDelay: 200_000 };
  const blame = new Blame({ ...BUSY, port, parameters, timer: 7 } as unknown as BlameOptions);
  blame.watch({ instance: 0, period: 4 } as WatchOptions).start(Duty.Fill);
  expect(port.setTimer).toHaveBeenCalledWith(7, 900_000);
});
