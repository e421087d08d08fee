import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import type { MemoryOrigin } from "@destiny/core/replica/base/rollback-detection";
import { holdsState } from "@destiny/core/replica/machine/learner";
import type { DiskPorts } from "@destiny/core/replica/machine/machine-ports";
import { memoryOriginOf, type SignerPast } from "@destiny/core/replica/machine/memory-origin";
import { digestOf } from "@destiny/crypto/hash/sha256";
import type { ThreshSign } from "@destiny/signer/counters/threshsign";
import { LoggedDisk } from "@destiny/simulator/disk/logged-disk";
import { startEmbeddedSigner } from "@destiny/simulator/trust/signer-devices";
import { bootEpochOf } from "@destiny/simulator/trust/trust";
import type { Step } from "../plan/epoch-decisions.ts";
import type { Member } from "./description.ts";
import type { EpochHarness } from "./epoch-harness.ts";
import type { HostedMachine } from "./hosted-machine.ts";

/** The signers that have been opened. */
const STARTED = new WeakSet<ThreshSign>();

interface OpenSigner {
  readonly member: Member;
  readonly subsystem: ThreshSign;
  readonly past: SignerPast;
  /** Null if the signer is external. */
  readonly embedded: Pick<ThreshSign, "advance"> | null;
}

/** The store and the signer of a simulated machine, opened for the start of one run. */
export class OpenDisk implements DiskPorts {
  readonly #machine: HostedMachine;
  readonly #harness: EpochHarness;
  readonly #id: ReplicaId;
  readonly #onStep: (step: Step) => void;
  /** Undefined for a guest. */
  readonly #signerOfMember: OpenSigner | undefined;

  /** `onStep` is called after each step at which a plan may crash the machine. */
  constructor(machine: HostedMachine, harness: EpochHarness, onStep: (step: Step) => void) {
    this.#machine = machine;
    this.#harness = harness;
    this.#id = present(harness.idOf(machine), "a member or a guest");
    this.#onStep = onStep;
    const member = harness.description.members[this.#id];
    this.#signerOfMember = member && this.#openSigner(member);
  }

  signerEpoch(): number {
    return this.#signer.subsystem.binding.epoch;
  }

  memoryOrigin(advances: boolean): MemoryOrigin {
    const { disk } = this.#machine;
    const { member, subsystem, past, embedded } = this.#signer;
    return memoryOriginOf({
      isFirstEpoch: this.#harness.epoch.number === 0,
      isHybrid: this.#harness.faults.kind === "hybrid",
      isEmpty: disk.loadCheckpoint() === null && [...disk.records()].length === 0,
      lastSigner: disk.lastSigner,
      describedSigner: member.bootEpoch,
      signer: { bootEpoch: bootEpochOf(subsystem), past, advances, isExternal: embedded === null },
    });
  }

  confirmSigner(): void {
    this.#machine.disk.confirmSigner(bootEpochOf(this.#signer.subsystem));
  }

  advanceStore(): void {
    const { disk } = this.#machine;
    const { number } = this.#harness.epoch;
    if (disk.epoch >= number) return;
    disk.beginEpoch(number);
    this.#onStep("store in next epoch");
  }

  advanceSigner(): void {
    const { epoch, faults } = this.#harness;
    const { embedded, subsystem } = this.#signer;
    const binding = { epoch: epoch.number, replica: this.#id, instances: faults.n + 1 };
    const outcome = (embedded ?? subsystem).advance(binding);
    if (outcome === "refused") throw new ConfigurationError("the signer is in a later epoch than the folder");
    if (outcome === "advanced") this.#onStep("signer in next epoch");
  }

  holdsState(): boolean {
    const { disk } = this.#machine;
    const { firstState } = this.#harness;
    return holdsState(disk.loadCheckpoint(), { firstState, hash: digestOf }, disk.nodes);
  }

  get #signer(): OpenSigner {
    return present(this.#signerOfMember, "the signer of a member");
  }

  #openSigner(member: Member): OpenSigner {
    const { signers, disk } = this.#machine;
    const { world, epoch, faulty, strangers } = this.#harness;
    const id = this.#id;
    const subsystem = signers.get(member.name) ?? world.host(id).subsystem;
    // As in the node, a signer that was made for a later epoch signs nothing until it advances.
    if (!signers.has(member.name) && epoch.number > 0)
      subsystem.importState({ entries: [], binding: { epoch: 0, replica: 0, instances: 0 } });
    signers.set(member.name, subsystem);
    world.host(id).bring(subsystem);
    if (bootEpochOf(subsystem) !== member.bootEpoch && !faulty.has(id)) strangers.add(id);
    const past = STARTED.has(subsystem) ? "started" : "never-started";
    STARTED.add(subsystem);
    if (!this.#harness.hasEmbeddedSigner(id) || !(disk instanceof LoggedDisk))
      return { member, subsystem, past, embedded: null };
    disk.attach(() => {});
    return { member, subsystem, past, embedded: startEmbeddedSigner(subsystem, disk, epoch.number) };
  }
}
