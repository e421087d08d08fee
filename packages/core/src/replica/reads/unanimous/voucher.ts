import type { Jobs } from "../../../effects/jobs.ts";
import type { Port } from "../../../effects/port.ts";
import type { FaultModel } from "../../../kernel/fault-model.ts";
import type { Digest, ReplicaId } from "../../../kernel/ids.ts";
import { TokenBucket, TokenBuckets } from "../../../kernel/token-bucket.ts";
import { type Callers, isUser } from "../../../wire/clients/accounts.ts";
import {
  type QueryBundle,
  VouchAgain,
  VouchAnswer,
  type VouchLeaf,
  vouchTree,
} from "../../../wire/clients/unanimous-reads.ts";
import type { Hash } from "../../../wire/value.ts";
import { isBefore, type OrderPosition } from "../../base/order-position.ts";
import { CallerBudget } from "../../base/read-budget.ts";
import { planRead, type ReadReason } from "../../base/read-plan.ts";
import type { BundleRunner, Findings } from "./bundle-runner.ts";
import { VOUCH_LIMITS } from "./limits.ts";
import type { RunBarriers } from "./run-barrier.ts";
import { answerOf, treesOf } from "./shared-messages.ts";

export interface VoucherOptions extends Callers {
  readonly self: ReplicaId;
  readonly faults: FaultModel;
  readonly hash: Hash;
  readonly port: Port;
  readonly jobs: Jobs;
  readonly runId: number;
  /** Whether the present state is of the bundle's epoch, and admits the key as the caller that it expects. */
  readonly serves: (caller: Digest, bundle: QueryBundle) => boolean;
  /** Whether the payer's account has just had a long operation ordered. Its reads then wait for its turn too. */
  readonly hasLongDeficit: (payer: Digest) => boolean;
}

/** A bundle, as a member is asked about it. */
export interface Asked {
  readonly collector: ReplicaId;
  readonly subject: Digest;
  readonly caller: Digest;
  /** Whose limits the bundle uses: the key `caller`, or its user. */
  readonly payer: Digest;
  readonly bundle: QueryBundle;
}

interface OpenBundle extends Asked {
  readonly endTick: number;
  /** The first vouch waits for this position, and a further one is for exactly this position. */
  target: OrderPosition;
  /** Null before the first vouch. */
  findings: Findings | null;
  vouches: number;
}

/** The reason for a refusal reaches only the own collector. */
type Send = (collector: ReplicaId, answer: VouchAnswer, reason?: ReadReason) => void;

/** Whether f + 1 members must name the same state. */
export function needsConfirmation(bundle: QueryBundle, revisions: readonly number[]): boolean {
  return bundle.needsPosition || revisions.length > 0;
}

function refusalOf(subject: Digest, newRun: number | null): VouchAnswer {
  return new VouchAnswer({ subject, vouch: null, newRun, further: [] });
}

/** A member's part in reads without a slot: it runs bundles, and signs what it has found. */
export class Voucher {
  readonly #options: VoucherOptions;
  readonly #runner: BundleRunner;
  readonly #runs: RunBarriers;
  readonly #send: Send;
  /** By subject, oldest first. Each collector has one map for keys, followed by one for users. */
  readonly #open: readonly Map<Digest, OpenBundle>[];
  /** The open bundles whose targets have not executed. */
  readonly #waiting = new Set<OpenBundle>();
  /** A collector may name any caller, and must not use up that caller's budget at other collectors. */
  readonly #clients: readonly CallerBudget[];
  readonly #collectors = new TokenBuckets<ReplicaId>(VOUCH_LIMITS.collectorUnits);
  readonly #total = new TokenBucket(VOUCH_LIMITS.totalUnits);
  /** The leaves that wait for {@link signReady}, by collector. */
  readonly #ready = new Map<ReplicaId, VouchLeaf[]>();
  #hasExecuted = false;
  #ticks = 0;

  constructor(options: VoucherOptions, runner: BundleRunner, runs: RunBarriers, send: Send) {
    this.#options = options;
    this.#runner = runner;
    this.#runs = runs;
    this.#send = send;
    this.#open = Array.from({ length: 2 * options.faults.n }, () => new Map());
    this.#clients = Array.from(
      { length: options.faults.n },
      () => new CallerBudget(VOUCH_LIMITS.clientUnits),
    );
  }

  get isIdle(): boolean {
    return !this.#hasOpen && [...this.#clients, this.#collectors, this.#total].every(({ isFull }) => isFull);
  }

  /** Answers once `after` has executed. Returns the results if the bundle has run at once. */
  ask(asked: Asked, after: OrderPosition): readonly Uint8Array[] | undefined {
    const all = this.#openLike(asked);
    if (all === undefined) return undefined;
    const sizeMax = isUser(asked.payer) ? VOUCH_LIMITS.usersBundles : VOUCH_LIMITS.bundles;
    const displaced = all.size < sizeMax ? undefined : all.values().next().value;
    for (const each of [all.get(asked.subject), displaced]) if (each !== undefined) this.#close(each);
    const { collector, subject, caller, payer, bundle } = asked;
    const endTick = this.#ticks + VOUCH_LIMITS.lifeTicks;
    const open = {
      collector,
      subject,
      caller,
      payer,
      bundle,
      endTick,
      target: after,
      findings: null,
      vouches: 0,
    };
    all.set(subject, open);
    return this.#continue(open);
  }

  /** Vouches again at a later position. Each member can have named one. */
  again({ collector, subject, seq, entry }: VouchAgain): void {
    const open = this.#open[2 * collector]?.get(subject) ?? this.#open[2 * collector + 1]?.get(subject);
    if (open === undefined || open.vouches > this.#options.faults.n) return;
    if (!isBefore(open.target, { seq, entry })) return;

    open.target = { seq, entry };
    this.#continue(open);
  }

  onExecuted(position: OrderPosition): void {
    this.#runner.onExecuted(position, this.#hasOpen);
    this.#hasExecuted = true;
  }

  onInstalled(): void {
    for (const all of this.#open) for (const open of all.values()) this.#refuse(open, "not-serving");
  }

  /** Must be called between entries. */
  proceed(): void {
    if (!this.#hasExecuted || this.#waiting.size === 0) return;
    this.#hasExecuted = false;
    const { position } = this.#runner;
    for (const open of this.#waiting) if (!isBefore(position, open.target)) this.#continue(open);
  }

  /** Signs the vouches that can share a signature. Must be called at the end of each event that may have made one. */
  signReady(): void {
    if (this.#ready.size === 0) return;
    for (const [collector, leaves] of this.#ready) this.#sign(collector, leaves);
    this.#ready.clear();
  }

  tick(): void {
    this.#ticks += 1;
    for (const budget of [...this.#clients, this.#collectors, this.#total]) budget.refill();
    for (const all of this.#open)
      for (const open of all.values()) if (open.endTick <= this.#ticks) this.#close(open);
  }

  get #hasOpen(): boolean {
    for (const { size } of this.#open) if (size > 0) return true;
    return false;
  }

  #openLike({ collector, payer }: Asked): Map<Digest, OpenBundle> | undefined {
    return this.#open[2 * collector + Number(isUser(payer))];
  }

  #continue(open: OpenBundle): readonly Uint8Array[] | undefined {
    const { serves, self, runId } = this.#options;
    const { way, reason } = planRead({
      "not-serving": !serves(open.caller, open.bundle),
      busy: !this.#hasBudget(open) || this.#options.hasLongDeficit(open.payer),
      restart: !this.#runs.check(self, runId),
    });
    if (way === "ordered") return this.#refuse(open, reason);
    if (isBefore(this.#runner.position, open.target)) return void this.#waiting.add(open);

    this.#waiting.delete(open);
    if (open.findings === null) return this.#runFirst(open);
    const findings = this.#runner.advance(open.findings, open.target);
    return findings === null ? this.#refuse(open, "member-late") : this.#vouch(open, findings);
  }

  #runFirst(open: OpenBundle): readonly Uint8Array[] | undefined {
    const { port, faults } = this.#options;
    const { findings, results } = this.#runner.run(open.caller, open.bundle.queries);
    if (this.#runner.units > VOUCH_LIMITS.longUnits) {
      this.#spend(open, VOUCH_LIMITS.signatureUnits, VOUCH_LIMITS.longFactor);
      return this.#refuse(open, "busy");
    }
    const { state } = findings;
    if (!needsConfirmation(open.bundle, state.revisions)) this.#close(open);
    // With f = 1, the collector's second vouch confirms this state. More members must hear of it directly.
    else if (faults.f > 1 && isBefore(open.target, state))
      port.broadcast(new VouchAgain({ ...open, ...state }));
    this.#vouch(open, findings);
    return results;
  }

  #vouch(open: OpenBundle, findings: Findings): undefined {
    const { collector, subject } = open;
    const { digests } = findings;
    const { seq, entry, revisions } = findings.state;
    const state = { seq, entry, revisions };
    open.findings = findings;
    open.target = state;
    open.vouches += 1;
    const leaf = { subject, state, digests };
    const ready = open.bundle.takesPaths ? this.#ready.get(collector) : undefined;
    this.#spend(open, ready === undefined ? VOUCH_LIMITS.signatureUnits : VOUCH_LIMITS.leafUnits);
    if (ready !== undefined) ready.push(leaf);
    else if (open.bundle.takesPaths) this.#ready.set(collector, [leaf]);
    else this.#sign(collector, [leaf]);
  }

  #sign(collector: ReplicaId, leaves: readonly VouchLeaf[]): void {
    const { jobs, hash } = this.#options;
    for (const tree of treesOf(leaves))
      jobs.certify({ type: "vouch", digest: vouchTree(tree, hash).root }, (result) => {
        if (result.type === "certified") return this.#send(collector, answerOf(tree, result.certificate));
        for (const { subject } of tree) this.#send(collector, refusalOf(subject, null));
      });
  }

  /** Counts the runner's last work. */
  #spend({ collector, payer }: OpenBundle, fixedUnits: number, payerFactor = 1): void {
    const units = this.#runner.units + fixedUnits;
    this.#clients[collector]?.spend(payer, payerFactor * units);
    this.#collectors.spend(collector, units);
    this.#total.spend(units);
  }

  #hasBudget(open: OpenBundle): boolean {
    const isAllowed =
      this.#clients[open.collector]?.hasTokens(open.payer) === true &&
      this.#collectors.hasTokens(open.collector);
    return isAllowed && this.#total.hasTokens;
  }

  #refuse(open: OpenBundle, reason: ReadReason): undefined {
    const newRun = reason === "restart" ? this.#options.runId : null;
    this.#close(open);
    this.#send(open.collector, refusalOf(open.subject, newRun), reason);
  }

  #close(open: OpenBundle): void {
    this.#openLike(open)?.delete(open.subject);
    this.#waiting.delete(open);
  }
}
