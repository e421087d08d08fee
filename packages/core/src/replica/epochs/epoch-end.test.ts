import { hash } from "node:crypto";
import { expect, test } from "vitest";
import type { Effect, EpochNews, JobResult } from "../../effects/effects.ts";
import { Jobs } from "../../effects/jobs.ts";
import { Port } from "../../effects/port.ts";
import { FaultModel } from "../../kernel/fault-model.ts";
import { type Digest, ROOT } from "../../kernel/ids.ts";
import { HandoverShare } from "../../wire/members/handover.ts";
import type { PartContext } from "../base/part-context.ts";
import type { EpochState } from "../state/members/epoch-state.ts";
import { EpochEnd } from "./epoch-end.ts";

const STATE: Digest = "s".repeat(32);
const BYTES = Uint8Array.of(1);

/** Member 0 of four, whose epoch has ended in slot 9. */
class Stage {
  readonly effects: Effect[] = [];
  readonly news: EpochNews[] = [];
  finalState: Digest | null = STATE;
  readonly proofs = { waiting: false };
  readonly #port = new Port({ push: (effect) => void this.effects.push(effect) }, ROOT);
  readonly #jobs = new Jobs(this.#port);
  readonly end = new EpochEnd(
    {
      self: 0,
      faults: FaultModel.byzantine(4, 0),
      port: this.#port,
      jobs: this.#jobs,
      hash: (bytes) => hash("sha256", bytes, "binary"),
      outbox: { push: (effect) => void (effect.type === "epoch" && this.news.push(effect.news)) },
    } as PartContext,
    { finalSlot: 9, hasEnded: true, pending: { digest: "c".repeat(32) } } as EpochState,
    { checkpointer: this, proofs: this.proofs },
  );

  get types(): string[] {
    return this.effects.map(({ type }) => type);
  }

  /** Ends the job of the last effect, and forgets all effects before its result. */
  complete(result: JobResult): void {
    const last = this.effects.splice(0).at(-1);
    if (last?.type !== "certify" && last?.type !== "combine") throw new Error("no job is under way");
    this.#jobs.complete(last.job.ticket, result);
  }

  /** Lets the member sign, and returns its share. */
  sign(): HandoverShare {
    this.end.poll();
    this.complete({ type: "certified", share: BYTES, certificate: BYTES });
    return (this.effects.at(-1) as Effect & { type: "broadcast" }).message as HandoverShare;
  }
}

test("a member signs once its final state is saved, and its share leaves behind a logged record", () => {
  const stage = new Stage();
  stage.finalState = null;
  stage.end.poll();
  stage.end.announce();
  expect(stage.types).toEqual([]);
  stage.finalState = STATE;
  stage.sign();
  stage.end.poll();
  stage.end.announce();
  expect(stage.types).toEqual(["persist", "broadcast", "broadcast"]);
});

test("a member waits for missing proofs of execution, but only until the timer expires", () => {
  const stage = new Stage();
  stage.proofs.waiting = true;
  stage.end.poll();
  expect(stage.types).toEqual([]);
  stage.end.stopWaiting();
  stage.end.poll();
  expect(stage.types).toEqual(["certify"]);
});

test("a handover needs f + 1 valid shares of the same subject, and is announced once", () => {
  const stage = new Stage();
  const own = stage.sign();
  stage.end.onShare(1, new HandoverShare({ subject: "o".repeat(32), share: BYTES }));
  expect(stage.types).not.toContain("combine");
  stage.end.onShare(2, own);
  stage.complete({ type: "combined", aggregate: null, culprits: [2] });
  stage.end.onShare(2, own);
  expect(stage.types).toEqual(["report"]);
  stage.end.onShare(3, own);
  stage.complete({ type: "combined", aggregate: BYTES, culprits: [] });
  stage.end.onShare(3, own);
  expect(stage.types).toEqual([]);
  expect(stage.news).toMatchObject([{ type: "handover", handover: { slot: 9, state: STATE } }]);
});
