import type { Micros } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import {
  type ApprovedReconfiguration,
  encodeReconfiguration,
} from "@destiny/core/wire/members/reconfiguration";
import type { SessionClient } from "../harness/session-client.ts";
import type { ChangeDecision } from "../plan/epoch-decisions.ts";
import { encodeKeyed } from "../plan/operations.ts";
import { oneOf } from "../plan/plan.ts";
import { encodeStoreOperation } from "../plan/store-operations.ts";
import type { EpochCluster } from "./cluster.ts";
import type { Description } from "./description.ts";
import { Drafts } from "./drafts.ts";
import type { EpochHarness } from "./epoch-harness.ts";

/**
 * How long the operator waits for members that may never be ready, before it proposes the change without
 * them.
 */
const PATIENCE: Micros = 1_500_000;
/** Commands for each `Ready` of a change under load. */
const LOAD = 3;

/** A part of the operator's work. Each yielded function says whether the operator can go on. */
type Work = Generator<() => boolean, void, void>;

/**
 * Carries out the changes of a plan one after the other, as the last client. The operator reads an epoch's
 * state from the model.
 */
export class Operator {
  readonly #cluster: EpochCluster;
  readonly #client: SessionClient;
  readonly #work: Work;
  #canGoOn: (() => boolean) | null = () => true;
  #isLoaded = false;

  constructor(cluster: EpochCluster) {
    this.#cluster = cluster;
    this.#client = present(cluster.newest.clients.at(-1), "the operator's client");
    this.#work = this.#makeAll();
    cluster.tickListeners.push(() => {
      while (this.#canGoOn?.() === true) this.#canGoOn = this.#work.next().value ?? null;
    });
    cluster.stepListeners.push((_machine, step) => {
      if (step === "Ready sent" && this.#isLoaded) this.#load();
    });
  }

  get isDone(): boolean {
    return this.#canGoOn === null;
  }

  *#makeAll(): Work {
    const cluster = this.#cluster;
    for (const decision of cluster.plan.decisions) {
      if (decision.kind !== "change") continue;
      yield () => cluster.engine.now >= decision.at;
      const harness = cluster.newest;
      this.#isLoaded = decision.isLoaded;
      yield* this.#make(harness, decision);
      yield () => cluster.newest !== harness;
    }
    this.#isLoaded = false;
  }

  /** Proposes the change until the epoch has ended. A change of the prelude may end the epoch first. */
  *#make(harness: EpochHarness, decision: ChangeDecision): Work {
    const { engine, tally } = this.#cluster;
    const { model } = harness;
    const drafts = new Drafts(this.#cluster, harness);
    const description = drafts.describe(decision);
    tally.fault(`change: ${decision.type}`);
    yield* this.#prelude(harness, drafts, description, decision);
    for (let { requiresAll } = decision; !model.hasEnded; requiresAll = false) {
      const approved = drafts.approve(drafts.change(description, model.accepted.length + 1, requiresAll));
      yield* this.#submit(approved);
      const mayStall = requiresAll && description.members.some((member) => drafts.isSuspect(member));
      const deadline = mayStall ? engine.now + PATIENCE : Number.POSITIVE_INFINITY;
      yield () =>
        model.hasEnded ||
        model.isBlocked ||
        model.pending?.digest !== approved.digest ||
        engine.now > deadline;
    }
  }

  *#prelude(
    { model }: EpochHarness,
    drafts: Drafts,
    description: Description,
    decision: ChangeDecision,
  ): Work {
    const { prelude, position } = decision;
    if (prelude === null) return;
    this.#cluster.tally.fault(`proposal: ${prelude}`);
    const serial = model.accepted.length + 1;
    const propose = (wanted: Description): ApprovedReconfiguration =>
      drafts.approve(drafts.change(wanted, serial, false));
    const other = (): Description =>
      drafts.describe({ type: "replace", position: position + 1, traitor: null });
    const right = propose(description);
    const fewer = right.approvals.slice(1);
    switch (prelude) {
      case "competitor":
        return yield* this.#submit(propose(other()));
      case "tie":
        return yield* this.#submit(propose(other()), right);
      case "replayed cancellation":
        return yield* this.#submit(right, drafts.approve(drafts.cancellation(serial + 1)), right);
      case "too few approvals": {
        const stranger = drafts.approval(this.#cluster.keyOf("no administrator"), right.digest);
        return yield* this.#submit({ ...right, approvals: [...fewer, stranger] });
      }
      case "repeated approval":
        return yield* this.#submit({ ...right, approvals: [...fewer, ...fewer] });
      default:
        yield* this.#submit(propose({ ...description, conversion: "fails" }));
        yield () => model.pending === null;
    }
  }

  *#submit(...changes: readonly ApprovedReconfiguration[]): Work {
    for (const approved of changes) this.#client.submit([encodeReconfiguration(approved)]);
    yield () => this.#client.outstanding === 0;
  }

  /** With applications the commands ask for receipts, so that they wait for the agreed time. */
  #load(): void {
    const { engine, random, plan, newest } = this.#cluster;
    const clients = newest.clients.slice(0, -1);
    for (let count = 0; count < LOAD && clients.length > 0; count += 1) {
      const client = oneOf(clients, random);
      const action = { type: "plain", step: { type: "get", key: "t0" } } as const;
      const operation =
        plan.applications === true
          ? encodeStoreOperation({ type: "store", action, withReceipt: true }, 0)
          : encodeKeyed({ type: "put", key: 0, value: random.next() });
      engine.after(random.below(plan.latency.max), () => client.submit([operation]));
    }
  }
}
