import { type PlantedBug, plant } from "../planted-bug.ts";

const TRUSTED = "packages/core/src/agreement/shared/trusted";
const RULES = `${TRUSTED}/readmission.test.ts`;
const KEY_TABLES = "packages/node/src/host/driver/key-tables.ts";
const CLUSTER = "lab/testkit/src/faults/readmission.slow.test.ts";
const TWO_IDENTITIES = "lab/testkit/src/faults/two-identities.slow.test.ts";
const MEMBERSHIP = "packages/core/src/replica/state/members/membership.ts";
const MEMBERSHIP_TEST = "packages/core/src/replica/state/members/membership.test.ts";

/** Trusted subsystems that lost their memory, and how they come back. */
export const READMISSION_BUGS: readonly PlantedBug[] = plant("single-linear-hybster", 3, {
  "readmission-at-once": {
    title: "a new identity may vote as soon as it is admitted: it hides what the old one signed",
    source: "hybster.md 14, re-admission at once",
    file: `${TRUSTED}/view-position.ts`,
    find: "return this.#baseConfiguration >= this.address.members.ownSince;",
    replace:
      "return this.#baseConfiguration >= 0 && this.address.members.configuration >= this.address.members.ownSince;",
    test: [RULES, "a subsystem may not vote before"],
  },
  "readmission-older-roster-logged": {
    title: "a restart logs the roster of its checkpoint over a newer one",
    source: "hybster.md 10.1",
    file: MEMBERSHIP,
    find: "if (this.#isStarted) this.#adoptRoster(this.#executedRoster);",
    replace: "if (this.#isStarted || this.#dirty) this.#adoptRoster(this.#executedRoster);",
    test: [MEMBERSHIP_TEST, "a restart does not replace the logged roster"],
  },
  "readmission-base-before": {
    title: "a new identity departs on a base of the configuration before its readmission",
    source: "hybster.md 14, re-admission with a base in g",
    file: `${TRUSTED}/validity.ts`,
    find: "if (viewChange.base < validityRules.oldestBase(viewChange.sender, viewChange.to)) return false;",
    test: [TWO_IDENTITIES, "a new identity cannot hide a decision that"],
  },
  "readmission-by-order-number": {
    title: "keys change where the readmission stands in the order, whatever view a certificate is of",
    source: "hybster.md 14, re-admission by order number",
    file: KEY_TABLES,
    find: "return configurationOf(view, this.#options.identities.length);",
    replace:
      "return Math.max(this.#roster.configuration, configurationOf(view, this.#options.identities.length));",
    test: ["packages/node/src/host/driver/key-tables.test.ts", "a claim is certified by the identity"],
  },
  "readmission-unsealed": {
    title: "nobody leaves the configuration before a readmission",
    source: "hybster.md 10.1, why sound (b)",
    file: "packages/core/src/agreement/shared/configurations.ts",
    find: "if (configurationOf(view, faults.n) >= executed) return null;",
    replace: "if (executed >= 0) return null;",
    test: [CLUSTER, "single-linear-hybster, n = 3"],
  },
  "readmission-too-few-seals": {
    title: "opens a view on fewer than f + 1 departures",
    source: "hybster.md 14, re-admission with fewer than f + 1 fences",
    file: `${TRUSTED}/checks.ts`,
    find: "senders.size !== faults.oneCorrect",
    replace: "senders.size > faults.oneCorrect",
    test: [RULES, "a configuration is opened by f + 1"],
  },
  "readmission-without-configuration": {
    title: "certificates do not name the configuration",
    source: "hybster.md 14, re-admission without g in certificates",
    file: "packages/core/src/wire/statement.ts",
    find: "return writePreamble(preamble, Purpose.Independent, 15 + DIGEST_BYTES)\n    .u16(at.instance)\n    .u8(at.counter)\n    .u48(at.value.view)",
    replace:
      "return writePreamble(preamble, Purpose.Independent, 15 + DIGEST_BYTES)\n    .u16(at.instance)\n    .u8(at.counter)\n    .u48(at.value.view % 4_294_967_295)",
    test: [RULES, "certificates name the configuration"],
  },
  "readmission-any-table": {
    title: "a departure does not say for which key table",
    source: "hybster.md 10.1, the digest of the new key table",
    file: `${TRUSTED}/claims.ts`,
    find: "if (table !== null) out.digest(table);",
    replace: "if (table === undefined) out.u8(0);",
    test: [RULES, "certificates name the configuration"],
  },
  "readmission-by-anybody": {
    title: "admits a subsystem whoever asks for it",
    source: "hybster.md 10.1: else a third party could replace a healthy identity",
    file: MEMBERSHIP,
    find: "if (valid !== true || this.hostOf(key) !== replica ||",
    replace: "if (valid !== true || this.hostOf(key) === undefined ||",
    test: [MEMBERSHIP_TEST, "signed by another host"],
  },
  "readmission-revives": {
    title: "admits an identity that was admitted before",
    source: "hybster.md 10.1: an old id is never revived",
    file: MEMBERSHIP,
    find: "return !this.#isUsed(subsystem) &&",
    replace: "return",
    test: [MEMBERSHIP_TEST, "an identity is never revived"],
  },
  "readmission-table-too-early": {
    title: "keeps the digest of a key table that it was asked for before the readmission",
    source:
      "a real bug of this program: a forged step of a ViewChange left its receiver alone with a wrong table",
    file: MEMBERSHIP,
    find: "if (configuration > this.configuration) return null;",
    test: [MEMBERSHIP_TEST, "the table of a configuration that is not known yet"],
  },
  "readmission-step-beyond": {
    title: "looks at steps of a ViewChange that lead beyond its view",
    source: "hybster.md 6.2: the steps lead from the base to the view",
    file: `${TRUSTED}/checks.ts`,
    find: "if (chain.some((link) => link.to > to)) return false;",
    test: [RULES, "a ViewChange's steps lead up to its view"],
  },
});
