import { type PlantedBug, plant } from "../../planted-bug.ts";

const FOLDER = "packages/core/src/ordering/prime";
const PRE_ORDERING = `${FOLDER}/pre-ordering.ts`;
const PRE_ORDERING_TEST = `${FOLDER}/pre-ordering.test.ts`;
const BOUNDS = `${FOLDER}/bounds.ts`;
const BOUNDS_TEST = `${FOLDER}/bounds.test.ts`;
const CLUSTER_TEST = "lab/testkit/src/prime.test.ts";

export const PRIME_BUGS: readonly PlantedBug[] = plant("prime", 4, {
  "prime-one-has-it": {
    title: "executes what one replica says that it has",
    source: "prime.md 5 and 9",
    file: `${FOLDER}/eligibility.ts`,
    find: "selectLargest(column, quorum)",
    replace: "selectLargest(column, 1)",
  },
  "prime-two-batches": {
    title: "acknowledges two batches with one number",
    source: "prime.md 3",
    file: PRE_ORDERING,
    find: "if (slot.acknowledged !== null || slot.certified !== null) {",
    replace: "if (slot.acknowledged?.digest === batch.digest) {",
    test: [PRE_ORDERING_TEST, "prime.md 3: a replica acknowledges one batch"],
  },
  "prime-strict-window": {
    title: "refuses batches of a coordinator that knows of a newer checkpoint",
    source: "prime.md 3; a simulation of 19 replicas around the world",
    file: `${FOLDER}/stream.ts`,
    find: "number > this.#low + WINDOWS * this.#window",
    replace: "number > this.#low + this.#window",
    test: [PRE_ORDERING_TEST, "prime.md 3: a coordinator may be ahead"],
  },
  "prime-made-up-batches": {
    title: "acknowledges batches that another replica says are their coordinator's",
    source: "prime.md 3 and 9",
    file: PRE_ORDERING,
    find: "else if (from === batch.coordinator) return",
    replace: "else if (from >= 0) return",
    test: [PRE_ORDERING_TEST, "prime.md 3: a replica acknowledges one batch"],
  },
  "prime-forgets-acknowledgements": {
    title: "acknowledges batches that are not in its log",
    source: "prime.md 3",
    file: PRE_ORDERING,
    find: "    this.#options.ports[coordinator]?.persist(batch.number, batch);\n",
    test: [PRE_ORDERING_TEST, "prime.md 3: a batch is certified"],
  },
  "prime-split-answers": {
    title: "does not count who has seen a batch certified among those who acknowledge it",
    source: "prime.md 7 and 9",
    file: PRE_ORDERING,
    find: "slot.onAck(from, digest, faults);",
    replace: "if (!isCertified) slot.onAck(from, digest, faults);",
    test: [CLUSTER_TEST, "prime 7: a batch that one replica has seen certified"],
  },
  "prime-unsigned-rows": {
    title: "believes the primary what other replicas hold",
    source: "prime.md 5",
    file: `${FOLDER}/checks.ts`,
    find: "return [...found, ...rows.flatMap((row) => summaryChecks(context, row) ?? [])];",
    replace: "return [...found, ...rows.slice(0, 0).flatMap((row) => summaryChecks(context, row) ?? [])];",
    test: [`${FOLDER}/checks.test.ts`, "prime.md 5: each row of a matrix"],
  },
  "prime-skips-missing": {
    title: "executes a slot without the batches that it lacks",
    source: "prime.md 5",
    file: `${FOLDER}/execution.ts`,
    find: "if (batch === null) return null;",
    replace: "if (batch === null) continue;",
  },
  "prime-one-prompt-replica": {
    title: "takes the lowest delay for the primary's: f liars protect it for ever",
    source: "prime.md 6 and 9",
    file: BOUNDS,
    find: "[this.#faults.f] ?? 0",
    replace: "[0 * this.#faults.f] ?? 0",
    test: [CLUSTER_TEST, "prime 6: a primary that proposes late"],
  },
  "prime-shortest-bound": {
    title: "takes the lowest bound: one liar has every primary replaced",
    source: "prime.md 6 and 9",
    file: BOUNDS,
    find: "[this.#faults.available - 1] ?? UNKNOWN",
    replace: "[0 * this.#faults.available] ?? UNKNOWN",
    test: [BOUNDS_TEST, "prime.md 6: f replicas can make the bound"],
  },
  "prime-full-window": {
    title: "holds against the primary that its window was full",
    source: "prime.md 6 and 9",
    file: `${FOLDER}/lateness.ts`,
    find: "if (!isDue) this.#turnaround.abandon();",
    replace: "if (!isDue) this.#turnaround.mayBegin(0);",
    test: [`${FOLDER}/lateness.test.ts`, "prime.md 6: while the primary cannot propose"],
  },
  "prime-too-few-reports": {
    title: "judges by reports alone: a silent primary stays for ever once a replica has left its view",
    source: "prime.md 6 and 9",
    file: `${FOLDER}/lateness.ts`,
    find: "if (since !== null) watch.start(Duty.Order);",
    test: [CLUSTER_TEST, "prime 6: a silent primary is replaced"],
  },
  "prime-one-long-wait": {
    title: "times overlapping waits as one: a primary under steady load is replaced",
    source: "prime.md 6",
    file: `${FOLDER}/lateness.ts`,
    find: "watch.stop(Duty.Order);",
    replace: "if (since === null) watch.stop(Duty.Order);",
    test: [`${FOLDER}/lateness.test.ts`, "prime.md 6: the plain timeout begins anew"],
  },
  "prime-lost-matrix": {
    title: "counts proposals of a view that has ended: what they said is never proposed again",
    source: "prime.md 5",
    file: `${FOLDER}/summaries.ts`,
    find: "this.#proposed = decided;",
    replace: "this.#proposed = joined(this.#proposed, decided);",
    test: [`${FOLDER}/summaries.test.ts`, "prime.md 5: what was proposed in a view"],
  },
  "prime-burnt-number": {
    title: "a coordinator that has lost its memory waits for ever for acknowledgements of its first batch",
    source: "prime.md 8",
    file: `${FOLDER}/prime.ts`,
    find: "if (this.#repair.isDisputed(this.#own.start)) this.#own.restart();",
    test: [CLUSTER_TEST, "prime 8: a replica that has lost its disk"],
  },
  "prime-used-window": {
    title: "takes checkpoints by slots alone: a coordinator that has used up its window waits for ever",
    source: "prime.md 8",
    file: `${FOLDER}/execution.ts`,
    find: "const isDue = isUsed || ",
    replace: "const isDue = ",
    test: [CLUSTER_TEST, "prime 8: a coordinator that has used up"],
  },
});
