import type { Digest } from "@destiny/core/kernel/ids";
import { type Micros, type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { invariant, present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { Request } from "@destiny/core/wire/clients/request";
import type { ReadmissionApprovals, Replacement } from "@destiny/core/wire/members/readmission";
import { encodeReadmission, Readmission } from "@destiny/core/wire/members/readmission";
import { Forward } from "@destiny/core/wire/peers/forward";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import type { ReplicaHost } from "@destiny/simulator/cluster/replica-host";
import type { DiskImage } from "@destiny/simulator/disk/disk";
import type { ModelAdministrators } from "@destiny/simulator/trust/administrators";
import { NO_EVIDENCE } from "@destiny/simulator/trust/administrators";
import { Trust } from "@destiny/simulator/trust/trust";
import type { Harness } from "../harness/harness.ts";
import { isMember } from "../harness/standing.ts";
import { type Decision, type IntruderDecision, SPLIT_MICROS } from "../plan/decisions.ts";
import { shuffled } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";
import { startTwin, toFriends } from "./twin.ts";

/** The material from which an intruder on one replica forges approvals. */
interface Loot {
  readonly administrators: ModelAdministrators;
  /** The replacement that the intruder wants, and that the administrators have not approved. */
  readonly wanted: Replacement;
  /** The replica's present signer, which the administrators have approved. */
  readonly present: Replacement["subsystem"];
  /** The host key of another replica, for which the administrators have approved a signer. */
  readonly neighbour: Digest;
  /** A key of the intruder's beside the host key. */
  readonly ownKey: Digest;
}

/** The time between two steps of an intruder. */
const STEP_MICROS: Micros = 250_000;
const UNSIGNED: Uint8Array = new Uint8Array(64);

/** Lets intruders take over their replicas. */
export function applyIntruders(harness: Harness, decisions: readonly Decision[], tally: Tally): void {
  for (const decision of decisions) {
    if (decision.kind !== "intruder") continue;
    harness.world.engine.after(decision.at, () => new Intruder(harness, decision, tally).step());
  }
}

/**
 * Controls one replica's host, and cannot make the replica's signer break its rules. The intruder makes a
 * signer whose keys it knows, and asks for its readmission. Then it runs the replica twice, each time for one
 * half of the others, while the network keeps the halves apart.
 */
class Intruder {
  readonly #harness: Harness;
  readonly #decision: IntruderDecision;
  readonly #tally: Tally;
  readonly #trust: Trust;
  readonly #host: ReplicaHost;
  readonly #random: Random;
  /** The replica's real signer, and its disk at the intrusion. */
  readonly #real: { readonly subsystem: ThreshSign; readonly image: DiskImage };
  readonly #own: ThreshSign;
  readonly #attempts: readonly (readonly [name: string, Readmission])[];
  #timestamp = 0;

  constructor(harness: Harness, decision: IntruderDecision, tally: Tally) {
    const { world } = harness;
    invariant(world.trust instanceof Trust, "model cryptography");
    this.#harness = harness;
    this.#decision = decision;
    this.#tally = tally;
    this.#trust = world.trust;
    this.#host = world.host(decision.replica);
    this.#random = new Random(decision.seed);
    this.#real = { subsystem: this.#host.subsystem, image: this.#host.disk.image() };
    this.#own = this.#trust.unapprovedSubsystem(decision.replica);
    this.#attempts = this.#makeAttempts();
    // The intruder's replica executes readmissions that correct replicas refuse.
    if (this.#trust.administrators !== undefined) this.#trust.estrange(decision.replica);
  }

  step(): void {
    const harness = this.#harness;
    const { replica, until } = this.#decision;
    const { engine } = harness.world;
    const hasSwitched = this.#host.subsystem === this.#own;
    const isAdmitted = hasSwitched && isMember(harness, replica);
    if (isAdmitted || engine.now >= until) return this.#split(isAdmitted);
    if (!hasSwitched && harness.status(replica).admittedWith === null) {
      harness.crash(replica);
      this.#host.bring(this.#own);
      harness.restart(replica);
    }
    this.#ask();
    engine.after(STEP_MICROS, () => this.step());
  }

  #makeAttempts(): readonly (readonly [string, Readmission])[] {
    const { replica } = this.#decision;
    const { allHostKeys, faults } = this.#harness;
    const { administrators } = this.#trust;
    const real = this.#trust.identities(replica, this.#real.subsystem).own;
    const subsystem = this.#trust.identities(replica, this.#own).own;
    const predecessor = real.bootEpoch;
    if (administrators === undefined)
      return [["no approvals", new Readmission(replica, predecessor, subsystem)]];
    const keyOf = (id: ReplicaId): string => present(allHostKeys[id % faults.n], "a host key");
    const all = falseApprovals({
      administrators,
      present: real,
      neighbour: keyOf(replica + 1),
      wanted: { hostKey: keyOf(replica), predecessor, subsystem, evidence: NO_EVIDENCE },
      ownKey: this.#trust.hostKey("intruder"),
    });
    return shuffled(all.length, this.#random).map((index) => {
      const [name, approved] = present(all[index], "an attempt");
      return [name, new Readmission(replica, predecessor, subsystem, approved)];
    });
  }

  /**
   * Sends the next readmission to all replicas. The intruder's own replica proposes the readmission if it can.
   */
  #ask(): void {
    const { replica } = this.#decision;
    const { world, faults, allHostKeys } = this.#harness;
    const [name, readmission] = present(
      this.#attempts[this.#timestamp % this.#attempts.length],
      "an attempt",
    );
    this.#timestamp += 1;
    const client = present(allHostKeys[replica], "a host key");
    const fields = { client, timestamp: this.#timestamp, operations: [encodeReadmission(readmission)] };
    const { digest } = Request.create(fields, digestOf, () => UNSIGNED);
    const signed = this.#trust.certify(replica, this.#own, { type: "request", digest });
    invariant(signed.type === "certified", "a host signs every request");
    const content = new Forward(Request.create(fields, digestOf, () => signed.certificate));
    for (const to of this.#others()) world.network.send({ from: replica, to, instance: ROOT, content });
    const shipment = { instance: ROOT, content, bytes: 0, kind: content.kind, print: null, ballot: null };
    this.#host.onPeer(shipment, (replica + 1) % faults.n);
    this.#tally.fault(`intruder: ${name}`);
  }

  /**
   * The second replica gets a copy of the intruder's signer if that signer votes, and otherwise the real
   * signer.
   */
  #split(isAdmitted: boolean): void {
    const harness = this.#harness;
    const { replica } = this.#decision;
    const { faults, plan } = harness;
    const { engine, network } = harness.world;
    const others = this.#others();
    const near = new Set(others.slice(0, others.length / 2));
    const far = new Set(others.filter((other) => !near.has(other)));
    // Every second client belongs to the far half.
    const isFar = (address: number): boolean => (address < faults.n ? far.has(address) : address % 2 === 0);
    const second = isAdmitted
      ? { subsystem: this.#trust.copySubsystem(replica, this.#own), image: this.#host.disk.image() }
      : this.#real;
    if (isAdmitted) harness.clones.set(replica, second.subsystem);
    this.#tally.fault(`intruder: two replicas with ${isAdmitted ? "copies of its own" : "the real"} signer`);
    startTwin(harness, replica, { ...second, friends: far, hears: isFar, isByzantine: false });
    harness.interferences.push((host, effect) => (host.self === replica ? toFriends(effect, near) : null));
    // The second replica also hears what the network drops.
    network.drop(({ from, to }) => far.has(from) && to === replica);
    const end = Math.min(engine.now + SPLIT_MICROS, plan.troubleMicros);
    network.drop(({ from, to }) => engine.now < end && from !== replica && isFar(from) !== isFar(to));
  }

  #others(): readonly ReplicaId[] {
    return shuffled(this.#harness.faults.n, this.#random).filter((id) => id !== this.#decision.replica);
  }
}

/**
 * Whether an intruder uses two copies of an admitted signer in a cluster without approvals. From then on only
 * the agreement oracle watches, so that the run shows the damage and not merely a counter that is used twice.
 */
export function hasOwnSigner({ plan, clones }: Harness): boolean {
  if (clones.size === 0 || plan.signers === "external") return false;
  return plan.decisions.some((decision) => decision.kind === "intruder" && clones.has(decision.replica));
}

/**
 * By name: what an intruder sends in the place of approvals. The intruder has stolen the key of one
 * administrator, which is too few.
 */
function falseApprovals(loot: Loot): [string, ReadmissionApprovals | null][] {
  const { administrators, wanted, present, neighbour, ownKey } = loot;
  const { keys, threshold } = administrators;
  const stolen = keys.slice(0, threshold - 1);
  const signedBy = (...others: Digest[]): ReadmissionApprovals =>
    administrators.approve(wanted, [...stolen, ...others]);
  const byHost = signedBy(wanted.hostKey, ownKey);
  const renamed = byHost.approvals.map((approval, index) => ({ ...approval, key: keys[index] ?? ownKey }));
  const replayed = administrators.approve({ ...wanted, subsystem: present });
  const borrowed = administrators.approve({ ...wanted, hostKey: neighbour });
  const { digest } = byHost;
  return [
    ["no approvals", null],
    ["too few approvals", signedBy()],
    ["one approval twice", signedBy(...stolen)],
    ["approvals by the host", byHost],
    ["forged approvals", { ...byHost, approvals: renamed }],
    ["replayed approvals", replayed],
    ["replayed approvals", { ...replayed, digest }],
    ["borrowed approvals", borrowed],
    ["borrowed approvals", { ...borrowed, digest }],
  ];
}
