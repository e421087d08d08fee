import { type PlantedBug, plant } from "../planted-bug.ts";

const source = "docs/design.md#users";
const REPLICA = "packages/core/src/replica";
const RUNNER = `${REPLICA}/state/users/user-runner.ts`;
const TABLE = `${REPLICA}/state/users/user-table.ts`;
const REQUESTS = `${REPLICA}/execution/request-runner.ts`;
const TESTS = "lab/testkit/src/users";
const SIMULATED = { source, callers: true, users: true } as const;
const JUDGED = { ...SIMULATED, oracle: "S24 users" } as const;

/** Bugs in the rules for certified keys. */
export const USER_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "users-revoked-key-stays": {
    title: "leaves the keys of a revoked user valid",
    file: RUNNER,
    find: 'this.#table.end(keys.validOf(userId), "revoked");',
    ...JUDGED,
  },
  "users-expired-certificate": {
    title: "registers an expired certificate",
    file: RUNNER,
    find: 'if (expiresAt <= now) return "expired";',
    ...JUDGED,
  },
  "users-changed-role": {
    title: "does not verify the issuer's signature",
    file: RUNNER,
    find: "!issuers.verify(issuer, statementOfCertificate(certificate), signature)",
    replace: "false",
    ...JUDGED,
  },
  "users-other-name": {
    title: "lets any issuing key act for any organisation",
    file: `${REPLICA}/state/users/organisations.ts`,
    find: "organisation.keys.at(-1) === issuer",
    replace: "this.refusalOfIssuer(issuer) === null",
    ...JUDGED,
  },
  "users-waiting-call-runs": {
    title: "runs the waiting request of a key that has ended",
    file: REQUESTS,
    find: "users.refusalOf(request.client, request)",
    replace: "undefined",
    ...JUDGED,
  },
  "users-lost-at-restart": {
    title: "forgets at a restart that a key has ended",
    file: `${REPLICA}/state/users/certified-keys.ts`,
    find: "USER_REFUSALS[input.u8() - 1] ?? null",
    replace: "null",
    ...SIMULATED,
  },
  "users-replay-after-deletion": {
    title: "gives no floor to a key that is certified again after its deletion",
    file: TABLE,
    find: "this.#floor > 0",
    replace: "false",
    ...SIMULATED,
    oracle: "S21 own answer",
  },
  "users-read-as-stranger": {
    title: "vouches for a user's read as a stranger's while the certificate is withheld",
    file: `${REPLICA}/reads/served/served-state.ts`,
    find: "state.users.actsAs(caller, expected)",
    replace: "(!state.users.keys.get(caller) || state.users.actsAs(caller, expected))",
    ...JUDGED,
  },
  "users-earlier-roles": {
    title: "runs a request under an earlier certificate while its own is withheld",
    file: TABLE,
    find: "!this.actsAs(request.identity, request.expected)",
    replace: "false",
    ...JUDGED,
  },
  "users-signed-out-key-returns": {
    title: "forgets a sign-out when the key's record is deleted",
    file: TABLE,
    find: "this.signedOut?.add(record.key, record.caller, now())",
    replace: "undefined",
    ...JUDGED,
  },
  "users-kept-batch": {
    title: "checks a certificate against the time of its batch",
    source,
    file: REQUESTS,
    find: "operation[0] === OperationKind.Users",
    replace: "false",
    test: [`${TESTS}/registration.test.ts`, "an expired certificate is refused in a batch"],
  },
  "users-older-certificate": {
    title: "registers an older certificate when its renewal has expired",
    source,
    file: RUNNER,
    find: "issuedAt < record.issuedAt",
    replace: "false",
    test: [`${TESTS}/registration.test.ts`, "a renewal changes roles"],
  },
  "users-awaited-assignment": {
    title: "suspects the primary for the assignment of a client that has lost its admission",
    source,
    file: "packages/core/src/ordering/dqbft/assignment-relay.ts",
    find: "context.superior.wants(request)",
    replace: "true",
    test: [`${TESTS}/replicas.test.ts`, "the primary is not suspected"],
  },
});
