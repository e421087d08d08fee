import type { Digest } from "@destiny/core/kernel/ids";
import type { Approval } from "@destiny/core/wire/members/approval";
import {
  type ApprovedReconfiguration,
  digestOfReconfiguration,
  type Reconfiguration,
} from "@destiny/core/wire/members/reconfiguration";
import { approvalStatement, lastingOf } from "@destiny/core/wire/statement";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { FIRST_BOOT } from "@destiny/simulator/trust/signers";
import { suspectsIn } from "../plan/draw-changes.ts";
import type { ChangeDecision } from "../plan/epoch-decisions.ts";
import type { EpochCluster } from "./cluster.ts";
import { type Description, encodeDescription, type Member } from "./description.ts";
import type { EpochHarness } from "./epoch-harness.ts";

type PlannedChange = Pick<ChangeDecision, "type" | "position" | "traitor">;

/** Writes the changes of one epoch. Every description keeps the machines that may fail within its own f. */
export class Drafts {
  readonly #cluster: EpochCluster;
  readonly #harness: EpochHarness;
  readonly #suspects: ReadonlySet<number>;

  constructor(cluster: EpochCluster, harness: EpochHarness) {
    this.#cluster = cluster;
    this.#harness = harness;
    this.#suspects = suspectsIn(cluster.plan.decisions);
  }

  /**
   * Describes the next epoch, and starts its new machines. Below the newest feature level, the first change
   * is always an upgrade.
   */
  describe(planned: PlannedChange): Description {
    const { description: before, epoch } = this.#harness;
    const isRaise = this.#cluster.needsRaise && epoch.number === 0;
    const type = isRaise ? "upgrade" : planned.type;
    const fresh = ["first", "second"].map((which) => `${which} administrator of epoch ${epoch.number + 1}`);
    const approvers = (isRaise || type === "administrators") && { administrators: fresh, threshold: 2 };
    const members = this.#membersAfter({ ...planned, type });
    const joiner = members.find(({ machine }) => !before.members.some((each) => each.machine === machine));
    if (planned.traitor !== null && joiner !== undefined && this.#roomIn(members) > 0) {
      this.#cluster.faulty.add(joiner.machine);
      this.#cluster.machine(joiner.machine).sabotage = planned.traitor;
    }
    const clients = type === "clients" && { removed: this.#removedAfter(planned) };
    return {
      ...before,
      ...clients,
      members,
      conversion: type === "upgrade" ? "succeeds" : "none",
      ...approvers,
    };
  }

  /** Whether a member may never be ready. */
  isSuspect({ machine }: Member): boolean {
    return this.#suspects.has(machine) || this.#cluster.faulty.has(machine);
  }

  /** The change with this serial number, with the signers that are admitted now. */
  change(description: Description, serial: number, requiresAll: boolean): Reconfiguration {
    const { description: before, oracles, epoch } = this.#harness;
    const members = description.members.map((member) => {
      const position = before.members.findIndex(({ name }) => name === member.name);
      return position < 0 ? member : { ...member, bootEpoch: oracles.members.bootEpochOf(position) };
    });
    const required = members.filter((member) => requiresAll || !this.isSuspect(member));
    return {
      epoch: epoch.number + 1,
      serial,
      description: encodeDescription({ ...description, members }),
      required: required.map(({ name }) => this.#cluster.keyOf(name)),
    };
  }

  cancellation(serial: number): Reconfiguration {
    return { epoch: this.#harness.epoch.number + 1, serial, description: new Uint8Array(0), required: [] };
  }

  /** The change with exactly as many approvals as it needs. */
  approve(change: Reconfiguration): ApprovedReconfiguration {
    const { keys, threshold } = this.#harness.epoch.administrators;
    const digest = digestOfReconfiguration(change, digestOf);
    return { change, digest, approvals: keys.slice(-threshold).map((key) => this.approval(key, digest)) };
  }

  approval(key: Digest, change: Digest): Approval {
    const { trust } = this.#harness.world;
    const signature = trust.clientSigner(key)(approvalStatement(lastingOf(trust.preamble), change));
    return { key, signature, valid: null };
  }

  /** The last client is the operator, whose key stays. */
  #removedAfter({ position }: PlannedChange): readonly Digest[] {
    const { removed = [] } = this.#harness.description;
    const key = this.#harness.clients.slice(0, -1)[position]?.firstKey;
    return key === undefined || removed.includes(key)
      ? removed.filter((each) => each !== key)
      : [...removed, key];
  }

  #membersAfter({ type, position: chosen }: PlannedChange): readonly Member[] {
    const { members } = this.#harness.description;
    const position = chosen % members.length;
    const old = members[position] as Member;
    const fewer = members.with(position, members.at(-1) as Member).slice(0, -1);
    if (type === "remove" && this.#cluster.maxFaultyOf(fewer.length) > 0 && this.#roomIn(fewer) >= 0)
      return fewer;
    if (type === "replace" || type === "remove") return members.with(position, this.#newMember());
    if (type === "add") return [...members, this.#newMember()];
    if (type === "disjoint") return members.map(() => this.#newMember());
    if (type !== "rotate") return members;
    const name = `machine ${old.machine} in epoch ${this.#harness.epoch.number + 1}`;
    return members.with(position, { machine: old.machine, name, bootEpoch: FIRST_BOOT });
  }

  /** How many more of these members may fail. */
  #roomIn(members: readonly Member[]): number {
    return this.#cluster.maxFaultyOf(members.length) - members.filter((each) => this.isSuspect(each)).length;
  }

  #newMember(): Member {
    const machine = this.#cluster.addMachine();
    machine.start();
    return { machine: machine.number, name: `machine ${machine.number}`, bootEpoch: FIRST_BOOT };
  }
}
