import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { REAL_TIMING } from "@destiny/system/time/running-time";
import { SessionStage } from "@destiny/testkit/client/session-stage";
import { expect, onTestFinished, test, vi } from "vitest";
import { Calls } from "../../calls/calls.ts";

/** One request with two calls. The first has 30 s and may want a proof, and the second has 10 s. */
async function send(needsProof: boolean, plainReplies = false) {
  const stage = new SessionStage(3, { plainReplies });
  const clock = vi.spyOn(REAL_TIMING, "runningMillis").mockImplementation(() => stage.now / 1_000);
  onTestFinished(() => clock.mockRestore());
  stage.begin(0);
  const calls = new Calls(stage.session.queue, REAL_TIMING);
  const receipt = { isWanted: false, isSent: false, refusal: undefined, needsProof };
  const executed = calls.execute(Uint8Array.of(1), { deadlineMillis: 30_000, receipt });
  void calls.execute(Uint8Array.of(1), { deadlineMillis: 10_000 });
  const request = await vi.waitFor(() => stage.takeRequest(), { interval: 1, timeout: 60_000 });
  const agree = (): void => {
    for (const from of [1, 2]) stage.session.receive(from, stage.cluster.plain(request), stage.now);
  };
  const proven = stage.cluster.proven(request);
  const forged = { ...proven, aggregate: proven.aggregate.map((byte) => byte ^ 1) };
  return {
    stage,
    request,
    agree,
    proven,
    forged,
    hasProof: executed.then(({ reply }) => reply.proof !== null),
  };
}

test("a call that wants a proof asks again after plain replies, and takes it from a replica that had forwarded a forged one", async () => {
  const { stage, agree, proven, forged, hasProof } = await send(true);
  agree();
  agree();
  expect(stage.takeRequests().map(({ to }) => to)).toEqual([0, 1, 2]);
  for (const reply of [forged, forged, proven]) stage.reply(1, reply);
  expect(await hasProof).toBe(true);
});

test("without a proof, the plain reply counts after half of the shortest time left, whatever replicas refuse meanwhile", async () => {
  const { stage, request, agree, hasProof } = await send(true);
  agree();
  for (const from of [0, 1]) stage.reply(from, stage.cluster.refusal(request, RefusalCode.Expired));
  stage.pass(5_000);
  expect(await hasProof).toBe(false);
});

test.each([true, false])(
  "plain replies wait for a proof that is being verified (valid: %s)",
  async (isValid) => {
    const { stage, agree, proven, forged, hasProof } = await send(false);
    stage.session.receive(0, isValid ? proven : forged, stage.now);
    agree();
    stage.prove();
    expect(await hasProof).toBe(isValid);
  },
);

test("no call waits for a proof in a cluster with plain replies", async () => {
  const { agree, hasProof } = await send(true, true);
  agree();
  expect(await hasProof).toBe(false);
});
