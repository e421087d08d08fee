import type { Protocol } from "@destiny/core/catalogue";
import type { Digest, Micros, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import {
  decodeHandover,
  encodeHandover,
  endsEpoch,
  type Handover,
  handoverChecks,
} from "@destiny/core/wire/members/handover";
import { applyVerdicts } from "@destiny/core/wire/verdicts";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { Engine } from "@destiny/simulator/engine/engine";
import { Trace } from "@destiny/simulator/engine/trace";
import { type EpochKeys, FIRST_BOOT, type MemberKeys } from "@destiny/simulator/trust/signers";
import { Trust } from "@destiny/simulator/trust/trust";
import type { PlayedService } from "../harness/played-service.ts";
import { majorities } from "../oracles/arithmetic.ts";
import type { Decision } from "../plan/decisions.ts";
import { faultyIn } from "../plan/decisions.ts";
import type { Step } from "../plan/epoch-decisions.ts";
import { movedDecision } from "../plan/move.ts";
import { oneOf, type Plan } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";
import type { Member } from "./description.ts";
import { type Description, descriptionOf } from "./description.ts";
import { EpochHarness } from "./epoch-harness.ts";
import { Machine } from "./machine.ts";

interface EpochStart {
  readonly number: number;
  readonly members: readonly Member[];
  readonly now: Micros;
}

/** Keeps the cluster's random stream apart from those of the plan. */
const STREAM = 4_000;
/** How often machines and clients may look around. */
const TICK: Micros = 20_000;
/** The chance that one of them does so in a tick. */
const LOOKS = 0.4;

/** A simulated cluster through all its epochs: the machines, and a harness for each epoch, on one engine. */
export class EpochCluster {
  readonly plan: Plan;
  readonly tally: Tally;
  readonly engine: Engine = new Engine();
  readonly trace: Trace = new Trace();
  readonly random: Random;
  /** An epoch is added when anybody adopts the handover that begins it. */
  readonly epochs: EpochHarness[] = [];
  readonly machines: Machine[] = [];
  /** The numbers of the faulty machines. */
  readonly faulty: Set<number>;
  readonly boots: EpochKeys["boots"] = new Map();
  /** The numbers of the clients that fetch no handovers. */
  readonly sleepingClients: Set<number> = new Set();
  /** Called for each later epoch, before any machine enters it. */
  readonly epochListeners: ((harness: EpochHarness) => void)[] = [];
  /** Called when a machine reaches a step on the way to an epoch. A listener may crash machines. */
  readonly stepListeners: ((machine: Machine, step: Step, epoch: number) => void)[] = [];
  readonly tickListeners: (() => void)[] = [];
  /** May put a forgery in the place of the handover that ends an epoch. */
  forge: (ended: EpochHarness, real: Handover) => Handover = (_ended, real) => real;
  readonly #protocol: Protocol;
  readonly #played: PlayedService | undefined;
  readonly #keys = new Map<MemberKeys["name"], Digest>();
  readonly #founders: Trust;

  constructor(plan: Plan, protocol: Protocol, tally: Tally, played?: PlayedService) {
    this.#played = played;
    this.plan = plan;
    this.tally = tally;
    this.#protocol = protocol;
    this.random = new Random(plan.seed).fork(STREAM);
    this.faulty = new Set(faultyIn(plan.decisions));
    const members = Array.from({ length: plan.n }, (_, name) => ({
      name,
      bootEpoch: FIRST_BOOT,
      machine: this.addMachine().number,
    }));
    const names = members.map(({ name }) => name);
    const approvers = this.needsRaise
      ? { administrators: names, threshold: plan.n - this.maxFaultyOf(plan.n) }
      : {
          administrators: ["first administrator", "second administrator", "third administrator"],
          threshold: 2,
        };
    this.#founders = this.trustOf(0, members);
    this.#addEpoch({ members, conversion: "none", ...approvers }, null);
  }

  get newest(): EpochHarness {
    return present(this.epochs.at(-1), "the first epoch");
  }

  /** Whether the cluster begins below the newest feature level. Its hosts then approve the first change. */
  get needsRaise(): boolean {
    return (this.plan.parameters.featureLevel ?? NEWEST_FEATURE_LEVEL) < NEWEST_FEATURE_LEVEL;
  }

  /** The f of an epoch with n members. */
  maxFaultyOf(n: number): number {
    const { slowReplicas = 0 } = this.plan.parameters;
    return majorities(this.#protocol.faults(this.plan.n, slowReplicas).kind, n, slowReplicas).faulty;
  }

  addMachine(): Machine {
    const machine = new Machine(this.machines.length, this);
    this.machines.push(machine);
    return machine;
  }

  machine(number: number): Machine {
    return present(this.machines[number], "a machine of this cluster");
  }

  /** The public key of a host or an administrator. */
  keyOf(name: MemberKeys["name"]): Digest {
    const key = this.#keys.get(name) ?? this.#founders.hostKey(name);
    this.#keys.set(name, key);
    return key;
  }

  /** All keys of an epoch with these members. */
  trustOf(number: number, members: readonly MemberKeys[]): Trust {
    const faults = this.#protocol.faults(members.length, this.plan.parameters.slowReplicas ?? 0);
    const epoch = { number, members, boots: this.boots };
    return new Trust({ faults, instances: members.length + 1, seed: this.plan.seed, epoch });
  }

  start(): void {
    this.newest.start();
    this.#tick();
  }

  onStep(machine: Machine, step: Step, epoch: number): void {
    for (const listener of this.stepListeners) listener(machine, step, epoch);
  }

  /** Asks a machine for the handovers from the end of this epoch on, and returns those that verify. */
  fetchHandovers(epoch: number): readonly Handover[] {
    if (epoch === this.epochs.length - 1) return [];
    const source = oneOf(this.machines, this.random);
    if (!source.isUp || source.sabotage === "withholds state") return [];
    const verified: Handover[] = [];
    for (const real of source.handovers.slice(epoch)) {
      const ended = present(this.epochs[epoch + verified.length], "an epoch that has ended");
      const handover = this.forge(ended, real);
      if (!this.adopts(ended, handover)) break;
      verified.push(handover);
    }
    return verified;
  }

  /** Verifies a handover like every driver and client. The first valid one makes the next epoch. */
  adopts(ended: EpochHarness, given: Handover): boolean {
    const handover = decodeHandover(encodeHandover(given), digestOf);
    const checks = handoverChecks(handover, digestOf);
    const verdicts = checks.map((check) => ended.world.trust.holds(check));
    if (!applyVerdicts(checks, verdicts) || !endsEpoch(handover, ended.epoch, digestOf)) {
      this.tally.add("refused handovers");
      return false;
    }
    ended.handovers.adopted(handover);
    if (ended !== this.newest) return true;
    this.tally.add("handovers");
    this.tally.add("requests deferred across an end", ended.oracles.model.time.waiting);
    const next = this.#addEpoch(descriptionOf(handover.approved.change), handover);
    for (const client of next.clients) client.join(next);
    for (const listener of this.epochListeners) listener(next);
    return true;
  }

  #addEpoch(description: Description, handover: Handover | null): EpochHarness {
    const { members, administrators, threshold } = description;
    const previous = this.epochs.at(-1);
    const number = this.epochs.length;
    const keys = administrators.map((name) => this.keyOf(name));
    const harness = new EpochHarness({
      cluster: this,
      protocol: this.#protocol,
      description,
      previous,
      clients: previous?.clients,
      played: this.#played,
      plan: planOfEpoch(this.plan, { number, members, now: this.engine.now }),
      faulty: new Set(members.flatMap(({ machine }, self) => (this.faulty.has(machine) ? [self] : []))),
      epoch: { number, slotsBefore: handover?.slot ?? 0, administrators: { keys, threshold } },
      firstState: handover?.state ?? null,
      shared: {
        timeline: this,
        seed: this.random.next(),
        trust: this.trustOf(number, members),
        disks: members.map(({ machine }) => this.machine(machine).disk),
      },
    });
    this.epochs.push(harness);
    return harness;
  }

  #tick(): void {
    this.engine.after(TICK, () => this.#tick());
    for (const listener of this.tickListeners) listener();
    for (const machine of this.machines) if (this.random.chance(LOOKS)) machine.tick();
    this.#letClientsFollow();
  }

  #letClientsFollow(): void {
    for (const [number, client] of this.newest.clients.entries()) {
      if (client.epoch === this.epochs.length - 1 || this.sleepingClients.has(number)) continue;
      const { length } = this.random.chance(LOOKS) ? this.fetchHandovers(client.epoch) : [];
      if (length > 1) this.tally.add("sleeping clients");
      if (length > 0) client.follow(client.epoch + length);
    }
  }
}

/**
 * The plan as the harness of one epoch reads it. Decisions about machines name their positions, the times of
 * wrong clocks count from now, and the last client is the operator. Every cluster has the newest feature
 * level from its first change on.
 */
function planOfEpoch(plan: Plan, { number, members, now }: EpochStart): Plan {
  const positionOf = (founder: number): ReplicaId | null => {
    const position = members.findIndex(({ machine }) => machine === founder);
    return position < 0 ? null : position;
  };
  const decisions = plan.decisions
    .flatMap((each) => ("replica" in each ? movedDecision(each, positionOf, (home) => home) : [each]))
    .flatMap((each) => clockFrom(now, each));
  const parameters = { ...plan.parameters, ...(number > 0 && { featureLevel: NEWEST_FEATURE_LEVEL }) };
  return { ...plan, n: members.length, parameters, decisions, homes: [...plan.homes, 0] };
}

function clockFrom(now: Micros, decision: Decision): Decision[] {
  if (decision.kind === "clock-jump" && now > 0) return [];
  if (decision.kind !== "clock") return [decision];
  const until = decision.until === null ? null : decision.until - now;
  return until !== null && until < 0 ? [] : [{ ...decision, from: Math.max(0, decision.from - now), until }];
}
