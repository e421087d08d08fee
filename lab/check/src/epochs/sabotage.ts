import type { Digest, InstanceId, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import type { Request } from "@destiny/core/wire/clients/request";
import { type Handover, HandoverShare, handoverClaim } from "@destiny/core/wire/members/handover";
import { readyOf } from "@destiny/core/wire/members/ready";
import { digestOfReconfiguration } from "@destiny/core/wire/members/reconfiguration";
import { Anchor } from "@destiny/core/wire/peers/anchor";
import { encodeBatch, requestsOf } from "@destiny/core/wire/peers/batch";
import { Forward } from "@destiny/core/wire/peers/forward";
import type { Message } from "@destiny/core/wire/peers/messages";
import { StateDeclined, StatePages } from "@destiny/core/wire/peers/state-transfer";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { Trust } from "@destiny/simulator/trust/trust";
import { valueHash } from "@destiny/simulator/trust/value-hash";
import { copied } from "../byzantine/mutation.ts";
import type { Observer } from "../harness/observer.ts";
import { demand } from "../oracles/violation.ts";
import type { Sabotage } from "../plan/epoch-decisions.ts";
import { oneOf } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";
import type { EpochCluster } from "./cluster.ts";
import { descriptionOf, encodeDescription } from "./description.ts";
import { Drafts } from "./drafts.ts";
import type { EpochHarness } from "./epoch-harness.ts";
import { lieAboutTheEnd, replayReady } from "./lies.ts";

const WITHHELD = [StatePages, StateDeclined, Anchor, HandoverShare];
/** The frames of an epoch that are kept for the next one, and how many of them are replayed there. */
const REMEMBERED = 256;
const REPLAYS = 100;
const REPLAY_PERIOD: Micros = 20_000;

interface Frame {
  readonly instance: InstanceId;
  readonly message: Message;
}

/**
 * Carries out the sabotage that changes what a machine sends. E3: no signature of an earlier epoch holds in a
 * later one.
 */
export class Saboteurs {
  readonly #cluster: EpochCluster;
  readonly #replayed = new WeakSet<Message>();
  readonly #censor: ReadyCensor;
  /** Frames between the members of the newest epoch. */
  #remembered: Frame[] = [];

  constructor(cluster: EpochCluster) {
    this.#cluster = cluster;
    this.#censor = new ReadyCensor(cluster.tally);
  }

  /** Lets the saboteurs act in a new epoch. The returned observer must watch that epoch. */
  enter(harness: EpochHarness): Observer {
    const { random } = this.#cluster;
    const { n } = harness.faults;
    const sabotages = new Map(
      [...harness.machines].map(([id, { number }]) => [id, this.#cluster.machine(number).sabotage]),
    );
    for (const [self, sabotage] of sabotages) {
      if (sabotage === "withholds state") this.#withhold(harness, self);
      if (sabotage === "lies about the end") lieAboutTheEnd(this.#cluster, harness, self);
      if (sabotage === "replays Ready" && self < n) replayReady(this.#cluster, harness, self);
    }
    const doing = (sabotage: Sabotage): ReplicaId[] =>
      [...harness.faulty].filter((self) => sabotages.get(self) === sabotage);
    this.#censor.enter(harness, doing("censors Ready"));
    for (const self of [...doing("replays old frames"), ...this.#stolenIds(harness)])
      this.#replay(harness, self);
    const frames: Frame[] = [];
    this.#remembered = frames;
    return {
      sent({ from, to, instance, content }) {
        if (from >= n || to >= n) return;
        const place = frames.length < REMEMBERED ? frames.length : random.below(16 * REMEMBERED);
        if (place < REMEMBERED) frames[place] = { instance, message: content as Message };
      },
      stepping: (self, cause) => {
        if (cause.type === "message" && this.#replayed.has(cause.message))
          this.#onAccepted(harness, self, cause);
      },
    };
  }

  /** The id of the first former member, if a thief has the retired keys. */
  #stolenIds({ faults, leavers }: EpochHarness): ReplicaId[] {
    const hasThief = this.#cluster.plan.decisions.some(({ kind }) => kind === "retired-keys");
    return hasThief && leavers > 0 ? [faults.n] : [];
  }

  #withhold(harness: EpochHarness, self: ReplicaId): void {
    harness.interferences.push((host, effect) => {
      if (host.self !== self || !("message" in effect)) return null;
      if (!WITHHELD.some((kind) => effect.message instanceof kind)) return null;
      this.#cluster.tally.fault("withheld state");
      return [];
    });
  }

  #replay({ world, faults }: EpochHarness, self: ReplicaId): void {
    const { random, tally } = this.#cluster;
    for (let count = 0; count < REPLAYS && this.#remembered.length > 0; count += 1) {
      const { instance, message } = oneOf(this.#remembered, random);
      const content = copied(instance, message);
      if (content === null) continue;
      this.#replayed.add(content);
      const to = (self + 1 + random.below(self < faults.n ? faults.n - 1 : faults.n)) % faults.n;
      const network = world.networkBetween(self, to);
      world.engine.after(count * REPLAY_PERIOD, () => network.send({ from: self, to, instance, content }));
      tally.fault(self < faults.n ? "frame of an earlier epoch" : "frame under a retired key");
    }
  }

  #onAccepted(harness: EpochHarness, self: ReplicaId, { instance, message }: Frame): void {
    if (harness.faulty.has(self) || !harness.serves(self)) return;
    const checks = harness.replica(self).checks(instance, message) ?? [];
    demand(
      checks.every((check) => !("claim" in check)),
      "E3 votes in their epoch",
      () =>
        `replica ${self} accepts the signature on a message of kind ${message.kind} of the previous epoch`,
    );
  }
}

/**
 * Makes half of all fetched handovers forgeries. The forger has every key of the ended epoch's members, and
 * no administrator's key.
 */
export function forgeHandovers(cluster: EpochCluster, seed: number): void {
  const random = new Random(seed);
  cluster.forge = (ended, real) => {
    if (random.chance(0.5)) return real;
    cluster.tally.fault("forged handover");
    return oneOf(FORGERIES, random)(cluster, ended, real);
  };
}

type Forgery = (cluster: EpochCluster, ended: EpochHarness, real: Handover) => Handover;

/**
 * The forger's own description, with approvals of the forger's keys, or with the real change's approvals and
 * digest.
 */
function ownDescription(keepsApprovals: boolean): Forgery {
  return (cluster, ended, real) => {
    const description = { ...descriptionOf(real.approved.change), administrators: ["forger"], threshold: 1 };
    const change = { ...real.approved.change, description: encodeDescription(description) };
    const digest = digestOfReconfiguration(change, digestOf);
    const drafts = new Drafts(cluster, ended);
    const approvals = real.approved.approvals.map((_, index) =>
      drafts.approval(cluster.keyOf(`forger ${index}`), digest),
    );
    const approved = keepsApprovals ? { ...real.approved, change } : { change, digest, approvals };
    return signed({ ...real, approved }, cluster.trustOf(ended.epoch.number, ended.description.members));
  };
}

/** The real change with another state, certified by keys that the ended epoch does not have. */
const otherKeys: Forgery = (cluster, ended, real) => {
  const members = ended.description.members.map((member, index) => ({ ...member, name: `forger ${index}` }));
  return signed({ ...real, state: digestOf(real.aggregate) }, cluster.trustOf(ended.epoch.number, members));
};

/** The handover of the previous epoch, which the same keys may have certified. */
const earlier: Forgery = (cluster, ended, real) =>
  cluster.machines.find(({ handovers }) => handovers.length >= ended.epoch.number)?.handovers[
    ended.epoch.number - 1
  ] ?? real;

const FORGERIES: readonly Forgery[] = [ownDescription(false), ownDescription(true), otherKeys, earlier];

function signed(handover: Handover, trust: Trust): Handover {
  const claim = handoverClaim(handover, digestOf);
  const subsystem = trust.createSubsystem(0);
  const shares = trust.identities(0, subsystem).genesis.flatMap((_, signer) => {
    const result = trust.certify(signer, subsystem, claim);
    return result.type === "certified" ? [{ signer, share: result.share }] : [];
  });
  const result = trust.combine(claim, shares);
  return {
    ...handover,
    aggregate: present((result.type === "combined" && result.aggregate) || undefined, "a certificate"),
  };
}

/**
 * Lets faulty replicas propose no `Ready` for a change. In its place they propose a genuine request of an
 * earlier epoch under the same host key, whose timestamp is at least as high, so that the `Ready` seems to be
 * served.
 */
class ReadyCensor {
  readonly #tally: Tally;
  /** By host key: the `Ready` or the reading with the highest timestamp in the epochs so far. */
  readonly #highest = new Map<Digest, Request>();

  constructor(tally: Tally) {
    this.#tally = tally;
  }

  /** To be called for each epoch, before its replicas start. */
  enter(harness: EpochHarness, censors: readonly ReplicaId[]): void {
    const earlier = new Map(this.#highest);
    for (const self of censors)
      harness.censors.set(self, (batch) => {
        const requests = requestsOf(batch, valueHash).flatMap((each) => this.#inPlaceOf(each, earlier));
        return encodeBatch(requests, valueHash);
      });
    harness.departures.push((_host, effect) => {
      if (!("message" in effect && effect.message instanceof Forward)) return;
      const { request } = effect.message;
      const isHigher = request.timestamp > (this.#highest.get(request.client)?.timestamp ?? 0);
      if (isHigher && request.valid === true) this.#highest.set(request.client, request);
    });
  }

  #inPlaceOf(request: Request, earlier: ReadonlyMap<Digest, Request>): Request[] {
    if ((readyOf(request)?.serial ?? 0) === 0) return [request];
    const old = earlier.get(request.client);
    const replaces = old !== undefined && old.timestamp >= request.timestamp;
    this.#tally.fault(replaces ? "old request in place of Ready" : "censored Ready");
    return replaces ? [old] : [];
  }
}
