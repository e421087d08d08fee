import type { ReplicaId } from "@destiny/core/kernel/ids";
import { CreditStage, IDLE } from "@destiny/testkit/client/credit-stage";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { expect, test } from "vitest";

// Which replica a client has for its coordinator, though the present one serves it (DQBFT 3.2.5, 3.2.6).

/** The replica for which the stage's key leaves an overdue coordinator. */
const NEXT = 3;

/** A client with links to all, of a cluster whose clients may choose unless said otherwise. */
function begin({ choice = true, leavesSlow = true } = {}): SessionStage {
  const stage = new SessionStage(4, { leavesSlow });
  for (const replica of [0, 1, 2, 3]) stage.notice(replica, 0, choice);
  stage.begin(0);
  return stage;
}

/**
 * Sends one request after the other; the coordinator takes its time for each. Gives who was asked for
 * meanwhile.
 */
function serve(
  stage: SessionStage,
  requests: number,
  millis: (coordinator: ReplicaId) => number,
): ReplicaId[] {
  const requested = new Map<number, ReplicaId>();
  for (let i = 0; i < requests; i += 1) {
    const ticket = stage.submit(1);
    const sent = stage.takeSent();
    const request = sent
      .flatMap(({ message }) => (message.type === "submit" ? [message.request] : []))
      .at(-1);
    if (request === undefined) throw new Error("nothing was sent");
    const from = stage.session.coordinator ?? 0;
    stage.pass(millis(from));
    stage.reply(from, stage.cluster.proven(request));
    expect(stage.outcome(ticket)?.ok).toBe(true);
    for (const { assign } of stage.reassignmentsIn([...sent, ...stage.takeSent()])) {
      requested.set(assign.nonce, assign.coordinator);
    }
  }
  return [...requested.values()];
}

test("a coordinator that always answers just in time is left for a faster one", () => {
  const stage = begin();
  expect(serve(stage, 8, (coordinator) => (coordinator === 0 ? 3_900 : 100))).toEqual([NEXT]);
  expect(stage.session.coordinator).toBe(NEXT);
});

test("a coordinator that is as fast as others is compared once, and not at all if it is near", () => {
  expect(serve(begin(), 300, () => 400)).toEqual([1, 0]);
  expect(serve(begin(), 150, () => 90)).toEqual([]);
});

test("a coordinator that is somewhat slow from the start is left", () => {
  expect(serve(begin(), 40, (coordinator) => (coordinator === 0 ? 400 : 10))).toEqual([1]);
});

test("a coordinator that delays every third request is left, and is tried again ever more rarely", () => {
  const stage = begin();
  serve(stage, 30, () => 90);
  let count = 0;
  const millis = (coordinator: ReplicaId): number => (coordinator === 0 && ++count % 3 === 0 ? 450 : 90);
  expect(serve(stage, 150, millis)).toEqual([1]);
  const afterMinute = (): ReplicaId[] => {
    stage.pass(64_000);
    return serve(stage, 30, millis);
  };
  expect([afterMinute(), afterMinute(), afterMinute()]).toEqual([[0, 1], [], [0, 1]]);
  expect(advise(stage, 0)).toBe(1);
});

test("a coordinator that holds a request is left after 2.5 s, whatever progress it claims", () => {
  const stage = begin();
  serve(stage, 30, () => 90);
  stage.submit(1);
  const queue = { wait: 0, batchBytes: 0, isProgressing: true };
  const coordinators = [1, 2, 3].map(() => {
    stage.pass(1_000);
    stage.session.notice(0, { client: stage.client, latest: 0, assigns: true, queue }, stage.now);
    return stage.session.coordinator;
  });
  expect(coordinators).toEqual([0, 0, NEXT]);
});

test("when the whole cluster becomes slower, a client makes one trial and returns", () => {
  const stage = begin();
  serve(stage, 30, () => 90);
  expect(serve(stage, 200, () => 450)).toEqual([1, 0]);
});

test.each([
  { batchLength: 16, millis: 450, early: [1], late: [] },
  { batchLength: 17, millis: 450, early: [], late: [1] },
  { batchLength: 17, millis: 1_200, early: [1], late: [] },
])(
  "among $batchLength requests that take $millis ms, a client tries $early at once and $late within the horizon",
  ({ batchLength, millis, early, late }) => {
    const stage = begin();
    stage.cluster.batchLength = batchLength;
    serve(stage, 30, () => 90);
    const slow = (coordinator: ReplicaId): number => (coordinator === 0 ? millis : 90);
    expect([serve(stage, 12, slow), serve(stage, 142, slow)]).toEqual([early, late]);
  },
);

test("where all are slow, a client tries one after the other, ever more rarely, and keeps its coordinator", () => {
  const stage = begin();
  const requested = serve(stage, 3_600, () => 1_000);
  expect(requested.slice(0, 8)).toEqual([1, 0, 2, 0, 3, 0, 1, 0]);
  expect(requested.length).toBeLessThan(20);
});

test("when every call is overdue at every replica, a client makes few moves", () => {
  const stage = begin();
  serve(stage, 30, () => 90);
  expect(serve(stage, 16, () => 3_500).length).toBeLessThanOrEqual(4);
});

test("a client that has fled to a slow coordinator does not take that latency for the cluster's", () => {
  const stage = begin();
  serve(stage, 30, () => 90);
  expect(serve(stage, 1, () => 2_600)).toEqual([NEXT]);
  expect(serve(stage, 150, (coordinator) => (coordinator === NEXT ? 400 : 90))).toEqual([1]);
});

test.each([
  [350, []],
  [900, [3]],
])(
  "with replies after %i ms, a client beside its coordinator tries the distant replicas %j",
  (millis, tried) => {
    const stage = begin();
    for (const [replica, trip] of [1, 300, 300, 100].entries())
      stage.session.linkUp(replica, 0, stage.now, trip * 1_000);
    expect(serve(stage, 60, (coordinator) => (coordinator === 0 ? millis : 400))).toEqual(tried);
  },
);

test("a coordinator that is slower than the one before is given up again", () => {
  const stage = begin();
  expect(serve(stage, 24, (coordinator) => (coordinator === 0 ? 700 : 3_000))).toEqual([1, NEXT, 0]);
  expect(stage.session.coordinator).toBe(0);
});

test("a client moves to the replica that it prefers, and what the former one still answers counts", () => {
  const stage = begin();
  const ticket = stage.submit(1);
  const request = stage.takeRequest();
  stage.session.prefer(2, stage.now);
  const reassignments = stage.reassignmentsIn(stage.takeSent());
  expect(reassignments.map(({ to, assign }) => [to, assign.coordinator])).toEqual(
    [0, 1, 2, 3].map((to) => [to, 2]),
  );
  stage.reply(0, stage.cluster.proven(request));
  expect(stage.outcome(ticket)?.ok).toBe(true);
  // Replicas that have not executed the reassignment request yet name the coordinator that we leave.
  stage.up(2, 0);
  expect(stage.session.coordinator).toBe(2);
  stage.submit(2);
  expect(stage.takeRequests().map(({ to }) => to)).toEqual([2]);
});

test("where one replica proposes everything, nobody asks for another while it serves", () => {
  const stage = begin({ choice: false });
  stage.session.prefer(2, stage.now);
  expect(stage.reassignmentsIn(stage.takeSent())).toEqual([]);
  expect(serve(stage, 20, () => 900)).toEqual([]);
});

test("a new coordinator gets the requests in flight before any later request", () => {
  const stage = begin();
  serve(stage, 1, () => 10);
  stage.submit(2);
  stage.takeSent();
  stage.session.prefer(3, stage.now);
  stage.submit(3);
  const sent = stage.takeRequests().map(({ to, request }) => [to, request.operations[0]?.[0]]);
  expect(sent).toEqual([
    [3, 2],
    [3, 3],
  ]);
});

function advise(
  stage: SessionStage,
  moveTo: ReplicaId,
  from = stage.session.coordinator ?? 0,
): ReplicaId | null {
  stage.session.notice(from, { client: stage.client, latest: 0, assigns: true, moveTo }, stage.now);
  stage.takeSent();
  return stage.session.coordinator;
}

test("a client follows only its coordinator's advice, only to a replica, and at most once in two seconds", () => {
  const stage = begin();
  expect([advise(stage, 2, 1), advise(stage, 4), advise(stage, 2)]).toEqual([0, 0, 2]);
  serve(stage, 1, () => 100);
  expect(advise(stage, 3)).toBe(2);
  serve(stage, 30, () => 100);
  expect(advise(stage, 3)).toBe(3);
});

test("an advised client stays while its rate holds, and returns when the rate has fallen", () => {
  const stage = begin({ leavesSlow: false });
  advise(stage, 2);
  advise(stage, 2);
  expect(serve(stage, 300, () => 100)).toEqual([]);
  expect(serve(stage, 30, () => 400)).toEqual([0]);
});

test.each([0, 2])(
  "a client that is advised to use replica %i moves to a nearer one only after the advice has long ended",
  (to) => {
    const stage = begin({ leavesSlow: false });
    advise(stage, to);
    stage.session.prefer(1, stage.now);
    for (let i = 0; i < 20; i += 1) {
      expect([advise(stage, to), serve(stage, 25, () => 400)]).toEqual([to, []]);
    }
    expect(serve(stage, 320, () => 400)[0]).toBe(1);
  },
);

test.each([{ isContended: true }, { batchBytes: 32_768 }] as const)(
  "a client stays at a slow coordinator only if the other replicas report %j themselves",
  (load) => {
    const movesWith = (reporters: readonly ReplicaId[]): number => {
      const stage = new CreditStage(4);
      for (const replica of reporters) stage.tell(replica, { queue: { ...IDLE, ...load } });
      advise(stage, 0);
      return serve(stage, 60, () => 1_000).length;
    };
    expect(movesWith([1])).toBeGreaterThan(0);
    expect(movesWith([1, 2, 3])).toBe(0);
  },
);

test("a client that has had no reply since it followed advice follows no more", () => {
  const stage = begin();
  advise(stage, 2);
  stage.pass(10_000);
  expect(advise(stage, 0)).toBe(2);
});
