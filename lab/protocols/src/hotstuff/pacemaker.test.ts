import type { Effect } from "@destiny/core/effects/effects";
import { Jobs } from "@destiny/core/effects/jobs";
import { Port } from "@destiny/core/effects/port";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import type { Transit } from "@destiny/core/kernel/transit";
import { expect, test } from "vitest";
import { HotStuffTimeout } from "./messages.ts";
import { Pacemaker } from "./pacemaker.ts";

const NOTHING = new Uint8Array(0);
const SECOND = 1_000_000;

function setUp(
  unheard: readonly number[] = [],
  transit?: Transit,
): {
  readonly pacemaker: Pacemaker;
  readonly effects: Effect[];
  readonly jobs: Jobs;
} {
  const effects: Effect[] = [];
  const port = new Port({ push: (effect) => void effects.push(effect) }, 0);
  const jobs = new Jobs(port);
  const pacemaker = new Pacemaker({
    self: 0,
    instance: 0,
    faults: FaultModel.byzantine(4),
    port,
    jobs,
    unheard: new Set(unheard),
    transit,
    timer: 1,
    delay: SECOND,
    onOwnTimeout: () => {},
    known: () => ({ high: null, vote: null }),
    onViewTimedOut: () => {},
  });
  return { pacemaker, effects, jobs };
}

function timeoutOf(view: number): HotStuffTimeout {
  return new HotStuffTimeout({ view, high: null, vote: null, share: NOTHING });
}

test("11.4: a proof that a view has ended does not tell a leader enough, time-outs of a quorum do", () => {
  const { pacemaker } = setUp();
  pacemaker.onEnd({ view: 3, aggregate: NOTHING });
  expect([pacemaker.view, pacemaker.hasTimeoutQuorum]).toEqual([4, false]);
  for (const replica of [1, 2]) pacemaker.onTimeout(replica, timeoutOf(3));
  expect(pacemaker.hasTimeoutQuorum).toBe(false);
  pacemaker.onTimeout(3, timeoutOf(3));
  expect(pacemaker.hasTimeoutQuorum).toBe(true);
});

test("7: a replica joins f + 1 others that have given up a later view, and no fewer", () => {
  const { pacemaker } = setUp();
  pacemaker.onTimeout(1, timeoutOf(1_000_000));
  expect(pacemaker.view).toBe(1);
  pacemaker.onTimeout(2, timeoutOf(5));
  expect(pacemaker.view).toBe(5);
});

test("7: a replica gives up the previous view too, until it can prove that view's end", () => {
  const { pacemaker, effects } = setUp();
  const sharesOfTimeout = (): number => {
    effects.length = 0;
    pacemaker.onTimer();
    return effects.filter((effect) => effect.type === "certify").length;
  };
  pacemaker.recover(5);
  expect(sharesOfTimeout()).toBe(2);
  pacemaker.onEnd({ view: 4, aggregate: NOTHING });
  expect(sharesOfTimeout()).toBe(1);
});

test.each([
  { views: [4, 5], counts: true },
  { views: [5, 4], counts: true },
  { views: [3, 5, 4, 3], counts: true },
  { views: [4, 5, 6, 4], counts: false },
])(
  "9: after a peer's time-outs for views $views, its share for view 4 counts: $counts",
  ({ views, counts }) => {
    const { pacemaker, effects } = setUp();
    pacemaker.recover(5);
    for (const view of views) pacemaker.onTimeout(1, timeoutOf(view));
    for (const replica of [2, 2, 3]) pacemaker.onTimeout(replica, timeoutOf(4));
    expect(effects.filter((effect) => effect.type === "combine")).toHaveLength(counts ? 1 : 0);
  },
);

test("9: the shares of one view at a time are combined", () => {
  const { pacemaker, effects } = setUp();
  pacemaker.recover(5);
  for (const view of [4, 5]) for (const replica of [1, 2, 3]) pacemaker.onTimeout(replica, timeoutOf(view));
  expect(effects.filter((effect) => effect.type === "combine")).toHaveLength(1);
});

test("7: after an invalid share, the shares that arrived meanwhile are combined without it", () => {
  const { pacemaker, effects, jobs } = setUp();
  const combinations = () => effects.filter((effect) => effect.type === "combine");
  pacemaker.recover(5);
  pacemaker.onTimeout(1, timeoutOf(5));
  for (const replica of [1, 2, 3, 0]) pacemaker.onTimeout(replica, timeoutOf(4));
  for (const { job } of combinations())
    jobs.complete(job.ticket, { type: "combined", aggregate: null, culprits: [1] });
  expect(combinations().map(({ shares }) => shares.map(({ signer }) => signer))).toEqual([
    [1, 2, 3],
    [0, 2, 3],
  ]);
});

test("7: the time doubles with each view that fails, halves with each that does not, and starts anew with a commit", () => {
  const { pacemaker, effects } = setUp();
  const time = (): number | undefined => {
    effects.length = 0;
    pacemaker.pace(true);
    return effects.flatMap((effect) => (effect.type === "set-timer" ? effect.delay : []))[0];
  };
  expect(time()).toBe(SECOND);
  for (const view of [1, 2, 3]) pacemaker.onEnd({ view, aggregate: NOTHING });
  expect(time()).toBe(8 * SECOND);
  pacemaker.onCertificate(4);
  expect(time()).toBe(4 * SECOND);
  pacemaker.onCommit();
  pacemaker.onCertificate(5);
  expect(time()).toBe(SECOND);
});

test("7: the view of a leader that is down is given up at once, repeated at the usual pace, and doubles no time", () => {
  const { pacemaker, effects } = setUp([1]);
  pacemaker.pace(true);
  pacemaker.onTimer();
  pacemaker.pace(true);
  pacemaker.onEnd({ view: 1, aggregate: NOTHING });
  pacemaker.pace(true);
  expect(effects.flatMap((effect) => (effect.type === "set-timer" ? effect.delay : []))).toEqual([
    0,
    SECOND,
    SECOND,
  ]);
});

test.each([
  { isSending: false, credibleSeconds: 99, times: 0 },
  { isSending: true, credibleSeconds: 5, times: 5 },
  { isSending: true, credibleSeconds: 99, times: 32 },
])(
  "a view is prolonged $times times if sending is $isSending, and credible for $credibleSeconds s",
  ({ isSending, credibleSeconds, times }) => {
    const { pacemaker } = setUp([], {
      mayBeSending: (_) => isSending,
      isTrickling: (_, stalled) => stalled >= credibleSeconds * SECOND,
    } as Transit);
    expect(Array.from({ length: 40 }, () => pacemaker.prolongs()).indexOf(false)).toBe(times);
  },
);
