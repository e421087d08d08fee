import { type PlantedBug, plant } from "../../planted-bug.ts";

const FOLDER = "lab/protocols/src/rcc";
const CONTRIBUTION = `${FOLDER}/contribution.ts`;
const LANE = `${FOLDER}/lane.ts`;
const ROUNDS = `${FOLDER}/rounds.ts`;
const PROPOSING = `${FOLDER}/proposing.ts`;
const FAILURE_DETECTOR = `${FOLDER}/failure-detector.ts`;
const CONTRIBUTION_TEST = `${FOLDER}/contribution.test.ts`;
const ROUNDS_TEST = `${FOLDER}/rounds.test.ts`;
const CLUSTER = "lab/testkit/src/rcc.slow.test.ts";

const OVER_PBFT = plant("rcc", 4, {
  "rcc-round-early": {
    title:
      "executes a round without the instances that have not decided their part of it, once the first one has",
    source: "rcc.md 3",
    file: ROUNDS,
    find: "if (value === null) {",
    replace: "if (value === null && turns.length > 0) continue;\n      if (value === null) {",
  },
  "rcc-order-of-homes": {
    title:
      "executes the batches of a round in the order of their coordinators, so that the last replica always comes last",
    source: "rcc.md 4",
    file: ROUNDS,
    find: "shuffled(contributions, digests, hash).entries()",
    replace: "shuffled(contributions, digests, hash).toSorted((a, b) => a.instance - b.instance).entries()",
  },
  "rcc-filler-counts-once": {
    title: "takes a filler of many rounds for one round after a restart from a checkpoint",
    source: "rcc.md 6",
    file: ROUNDS,
    find: "rounds[instance] ?? 1",
    replace: "(cut[instance] ?? 0) + 1",
    test: [ROUNDS_TEST, "rcc.md 6: another replica goes on from the checkpoint"],
  },
  "rcc-substitute-commands": {
    title: "votes for commands that a substitute proposes in the name of an absent coordinator",
    source: "rcc.md 2",
    file: CONTRIBUTION,
    find: "view % n !== 0 && requestsOf(value, hash).length > 0",
    replace: "view < 0",
    test: [CONTRIBUTION_TEST, "rcc.md 2: a substitute proposes no commands"],
  },
  "rcc-endless-filler": {
    title: "accepts fillers of any length: a faulty coordinator uses up the numbers of rounds",
    source: "rcc.md 2",
    file: CONTRIBUTION,
    find: "rounds < 1 || rounds > FILLED_ROUNDS_MAX",
    replace: "rounds < 1",
    test: [CONTRIBUTION_TEST, "rcc.md 2: backups refuse a filler"],
  },
  "rcc-no-filler": {
    title: "a coordinator without clients proposes nothing, and everybody waits for it",
    source: "rcc.md 3",
    file: PROPOSING,
    find: "!this.#ledBySubstitute.has(self) && this.#proposeFillers(self, { left: waiting ? 1 : 0, pause: 0 })",
    replace:
      "this.#ledBySubstitute.has(self) && this.#proposeFillers(self, { left: waiting ? 1 : 0, pause: 0 })",
    test: [CLUSTER, "rcc a command costs one slot of every instance"],
  },
  "rcc-waiting-fills-nothing": {
    title: "a coordinator whose commands wait for their batch fills no round before it: everybody waits, too",
    source: "rcc.md 3",
    file: PROPOSING,
    find: "!this.#ledBySubstitute.has(self) && this.#proposeFillers(self,",
    replace: "!waiting && !this.#ledBySubstitute.has(self) && this.#proposeFillers(self,",
    test: [CLUSTER, "rcc rcc.md 3: a coordinator whose commands wait"],
  },
  "rcc-no-substitute": {
    title: "a substitute fills nothing: with one replica crashed no command is ever executed",
    source: "rcc.md 5",
    file: PROPOSING,
    find: "for (const instance of this.#ledAsSubstitute) {",
    replace: "for (const instance of [] as ReplicaId[]) {",
    test: [CLUSTER, "rcc with replica"],
  },
  "rcc-view-unnoticed": {
    title: "does not note that an instance has left its home, so nobody stands in for it",
    source: "rcc.md 5",
    file: PROPOSING,
    find: "else this.#ledBySubstitute.add(instance);",
    test: [CLUSTER, "rcc with replica"],
  },
  "rcc-silence-unnoticed": {
    title: "does not notice an instance that has stopped while others go on",
    source: "rcc.md 5",
    file: FAILURE_DETECTOR,
    find: "if (next > 0) watch.start(Duty.Fill);",
    replace: "if (next < 0) watch.start(Duty.Fill);",
    test: [CLUSTER, "rcc with replica"],
  },
  "rcc-ended-views-count": {
    title: "goes on counting rounds by what a view that has ended proposed",
    source: "rcc.md 3",
    file: LANE,
    find: "if (!decided) this.#slots.delete(seq);",
    replace: "if (seq < 0 && !decided) this.#slots.delete(seq);",
    test: [ROUNDS_TEST, "rcc.md 3: what a view drops is forgotten"],
  },
  "rcc-checkpoints-by-rounds": {
    title:
      "takes checkpoints by rounds alone: an instance with many slots in few rounds fills its window and stops",
    source: "rcc.md 6",
    file: ROUNDS,
    find: ">= slotsPerCheckpoint",
    replace: "< 0",
    test: [ROUNDS_TEST, "rcc.md 6: a checkpoint is due"],
  },
  "rcc-moves-lost": {
    title: "clients cannot leave their coordinator",
    source: "rcc.md 7",
    file: ROUNDS,
    find: "for (const move of filler.moves) superior.assign(move);",
    replace: "for (const move of filler.moves.slice(1)) superior.assign(move);",
    test: [ROUNDS_TEST, "rcc.md 7: moves are executed in their round"],
  },
  "rcc-moves-to-and-fro": {
    title: "passes on what another replica has passed on: two that differ on who is at home never stop",
    source: "rcc.md 7",
    file: `${FOLDER}/rcc.ts`,
    find: "message.valid === true) this.#proposing.keep(message)",
    replace: "message.valid === true) this.#proposing.move(message)",
    test: [CLUSTER, "rcc rcc.md 7: who gets a client's reassignment request"],
  },
});

/** Those that a whole cluster has to show are looked for over SBFT too. The other tests run no agreement protocol. */
const OVER_SBFT = OVER_PBFT.filter(({ test }) => test === undefined || test[0] === CLUSTER).map(
  (bug): PlantedBug => ({
    ...bug,
    id: bug.id.replace("rcc", "rcc-sbft"),
    protocol: "rcc-sbft",
    ...(bug.test !== undefined && { test: [CLUSTER, bug.test[1].replace("rcc", "rcc-sbft")] }),
  }),
);

/** RCC, over PBFT and over SBFT. */
export const RCC_BUGS: readonly PlantedBug[] = [...OVER_PBFT, ...OVER_SBFT];
