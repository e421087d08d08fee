import type { ReplicaId } from "@destiny/core/kernel/ids";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { expect, test } from "vitest";

// Which replica a client has for its coordinator, though the present one serves it (DQBFT 3.2.5, 3.2.6).

/** A client with links to all, of a cluster whose clients may choose unless said otherwise. */
function begin({ choice = true } = {}): SessionStage {
  const stage = new SessionStage(4);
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
  expect(serve(stage, 8, (coordinator) => (coordinator === 0 ? 3_900 : 100))).toEqual([1]);
  expect(stage.session.coordinator).toBe(1);
});

test("a coordinator that is as fast as others is not left", () => {
  const stage = begin();
  expect(serve(stage, 100, () => 400)).toEqual([]);
});

test("where all are slow, a client tries one after the other, ever more rarely, and keeps its coordinator", () => {
  const stage = begin();
  const requested = serve(stage, 3_600, () => 1_000);
  expect(requested.slice(0, 6)).toEqual([1, 0, 2, 0, 3, 0]);
  expect(requested.length).toBeLessThan(20);
});

test("a coordinator that is crowded is left for a faster one, though it is not slow, and kept if there is none", () => {
  const stage = begin();
  const millis = (coordinator: ReplicaId): number => (coordinator === 2 ? 40 : 100);
  stage.notice(3, 0, true, true);
  expect(serve(stage, 20, millis)).toEqual([]);
  stage.notice(0, 0, true, true);
  expect(serve(stage, 20, millis)).toEqual([1, 0]);
  stage.pass(120_000);
  stage.notice(0, 0, true, true);
  expect(serve(stage, 20, millis)).toEqual([2]);
});

test("a coordinator that is slower than the one before is given up again", () => {
  const stage = begin();
  expect(serve(stage, 12, (coordinator) => (coordinator === 0 ? 700 : 3_000))).toEqual([1, 0]);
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
  stage.session.notice(
    from,
    { client: stage.client, latest: 0, assigns: true, crowded: false, moveTo },
    stage.now,
  );
  stage.takeSent();
  return stage.session.coordinator;
}

test("a client follows only its coordinator's advice, only to a replica, and at most once in three seconds", () => {
  const stage = begin();
  expect([advise(stage, 2, 1), advise(stage, 4), advise(stage, 2)]).toEqual([0, 0, 2]);
  serve(stage, 1, () => 100);
  expect(advise(stage, 3)).toBe(2);
  serve(stage, 30, () => 100);
  expect(advise(stage, 3)).toBe(3);
});

test("an advised client stays while its rate holds, and returns when the rate has fallen", () => {
  const stage = begin();
  advise(stage, 2);
  expect(serve(stage, 300, () => 100)).toEqual([]);
  expect(serve(stage, 30, () => 400)).toEqual([0]);
});

test.each([0, 2])(
  "a client that is advised to use replica %i moves to a nearer one only after the advice has long ended",
  (to) => {
    const stage = begin();
    advise(stage, to);
    stage.session.prefer(1, stage.now);
    for (let i = 0; i < 20; i += 1)
      expect([advise(stage, to), serve(stage, 25, () => 400)]).toEqual([to, []]);
    expect(serve(stage, 320, () => 400)).toEqual([1]);
  },
);

test("advice to stay keeps a client at a slow coordinator for two to four minutes", () => {
  const stage = begin();
  let seconds = 0;
  for (; seconds < 300 && advise(stage, 0, 0) === 0; seconds += 1) serve(stage, 1, () => 1_000);
  expect(seconds).toBeGreaterThanOrEqual(120);
  expect(seconds).toBeLessThan(250);
});

test("a client that has had no reply since it followed advice follows no more", () => {
  const stage = begin();
  advise(stage, 2);
  stage.pass(10_000);
  expect(advise(stage, 0)).toBe(2);
});
