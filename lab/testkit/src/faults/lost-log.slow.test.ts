import { type ReplicaId, ROOT } from "@destiny/core/kernel/ids";
import { Misbehaviour } from "@destiny/core/kernel/misbehaviour";
import { MessageKind, Proposal } from "@destiny/core/wire/peers/messages";
import type { Letter } from "@destiny/simulator/cluster/simulated-cluster";
import { expect, test } from "vitest";
import { IMPATIENT, instanceAt, SECOND } from "../attacks/helpers.ts";
import { Cluster, commandOf } from "../cluster.ts";

const VICTIM = 1;
const COMMITS: readonly MessageKind[] = [MessageKind.Commit, MessageKind.HybsterCommit];

/** Three replicas, of which one loses its log and keeps its signer. No checkpoint covers the lost slots. */
class Scene {
  readonly cluster: Cluster;
  readonly #commands: string[] = [];
  #isLost = false;

  constructor(protocol: string) {
    const parameters = { ...IMPATIENT, statusPeriod: SECOND / 2 };
    const memory = (self: ReplicaId): { lost: boolean } => ({ lost: this.#isLost && self === VICTIM });
    this.cluster = Cluster.of(protocol, { n: 3, seed: 1, retryMicros: SECOND, parameters, memory });
  }

  submit(coordinator: ReplicaId): void {
    const command = `command ${this.#commands.length}`;
    this.#commands.push(command);
    this.cluster.submit(coordinator, command);
  }

  /** Submits a command to each of these coordinators, and expects that the victim executes all commands. */
  work(...coordinators: readonly ReplicaId[]): void {
    for (const coordinator of coordinators) this.submit(coordinator);
    this.cluster.run(15 * SECOND);
    expect([...this.cluster.executed(VICTIM)].sort()).toEqual([...this.#commands].sort());
  }

  /** Makes the victim the primary of a later view, in the instances that replica 0 led. */
  promoteVictim(): void {
    this.cluster.crash(0);
    this.work(VICTIM, 2);
    this.cluster.restart(0);
    this.work(0, VICTIM, 2);
  }

  /** Stops replica 2, and expects that the victim helps to change views and to order commands. */
  expectVictimVotes(): void {
    const { cluster } = this;
    cluster.crash(2);
    this.work(0, VICTIM, 2);
    expect(cluster.executed(0)).toEqual(cluster.executed(VICTIM));
    const { instances } = cluster.replica(VICTIM).status();
    expect(instances.filter(({ active }) => !active)).toEqual([]);
  }

  /** Clients leave a coordinator that cannot propose, so executed commands alone do not show this. */
  expectVictimCoordinates(): void {
    const decided = (): number => instanceAt(this.cluster, 0, this.cluster.dInstance(VICTIM)).decided;
    const before = decided();
    this.cluster.addClient(VICTIM).submit([commandOf("of a new client")]);
    this.cluster.run(5 * SECOND);
    expect(decided()).toBeGreaterThan(before);
  }

  loseLog(): void {
    this.cluster.crash(VICTIM);
    this.cluster.world.host(VICTIM).disk.wipe();
    this.#isLost = true;
    this.cluster.restart(VICTIM);
  }
}

const toVictim =
  (...kinds: readonly MessageKind[]) =>
  ({ to, message }: Letter): boolean =>
    to === VICTIM && kinds.includes(message.kind);

/** What happens in the first seconds after the victim's restart. */
const ARRIVALS: Readonly<Record<string, (cluster: Cluster) => void>> = {
  "messages arrive in order": () => {},
  "NewViews arrive late": (cluster) => cluster.hold(toVictim(MessageKind.NewView)),
  "Commits arrive late": (cluster) => cluster.hold(toVictim(...COMMITS)),
  "values arrive without their Prepares": (cluster) => cluster.drop(toVictim(MessageKind.Prepare)),
};

const CASES = (
  [
    ["destiny", "the first view"],
    ["destiny", "a later view"],
    ["dqhybster", "a later view"],
    ["single-linear-hybster", "a later view"],
  ] as const
).flatMap((start) => Object.keys(ARRIVALS).map((arrival) => [...start, arrival] as const));

test.each(CASES)(
  "%s: a replica that lost its log in %s votes when a peer stops, if %s",
  (protocol, view, arrival) => {
    const scene = new Scene(protocol);
    const { cluster } = scene;
    scene.work(0, VICTIM, 2);
    if (view === "a later view") scene.promoteVictim();
    scene.work(0, VICTIM, 2);
    scene.loseLog();
    ARRIVALS[arrival]?.(cluster);
    cluster.run(1.5 * SECOND);
    cluster.release();
    cluster.run(SECOND / 10);
    scene.expectVictimVotes();
    if (protocol !== "single-linear-hybster") scene.expectVictimCoordinates();
  },
);

test("a primary that lost its log keeps its Prepares that arrive before its NewView", () => {
  const scene = new Scene("destiny");
  const { cluster } = scene;
  scene.promoteVictim();
  scene.loseLog();
  cluster.hold(toVictim(MessageKind.NewView));
  cluster.run(1.5 * SECOND);
  cluster.release();
  const { view } = instanceAt(cluster, 0, cluster.oInstance);
  cluster.drop(({ to, message }) => to === VICTIM && message instanceof Proposal && message.view === view);
  scene.expectVictimVotes();
});

test.each(["destiny", "dqhybster"])(
  "%s: a primary that lost its log replaces its draft by the Prepare that it had certified",
  (protocol) => {
    const scene = new Scene(protocol);
    const { cluster } = scene;
    scene.work(0, VICTIM, 2);
    scene.loseLog();
    cluster.hold(({ to, instance }) => to === VICTIM && instance !== ROOT);
    scene.submit(VICTIM);
    cluster.run(SECOND / 5);
    expect(cluster.reports.map(({ reason }) => reason)).toContain(Misbehaviour.CounterAhead);
    cluster.release();
    scene.expectVictimVotes();
    scene.expectVictimCoordinates();
  },
);
