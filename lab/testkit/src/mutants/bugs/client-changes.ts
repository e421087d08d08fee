import { type PlantedBug, plant } from "../planted-bug.ts";

const SOURCE = "docs/design.md#client-policy";
const TESTS = "lab/testkit/src/epochs/client-changes.test.ts";
const FOLLOWING = "packages/client/src/epochs/following.slow.test.ts";
const RUNNER = "packages/core/src/replica/execution/request-runner.ts";

/** Changes of clients and of access rules. */
export const CLIENT_CHANGE_BUGS: readonly PlantedBug[] = plant("destiny", 3, {
  "removal-not-executed": {
    title: "executes the requests of a removed key where anyone may submit",
    source: SOURCE,
    file: "packages/core/src/replica/execution/executor.ts",
    find: "return clientPolicy.removed?.has(identityOf(client)) !== true;",
    replace: "return true;",
    test: [TESTS, "a removed key loses its leases and its requests"],
  },
  "removal-keeps-leases": {
    title: "lets a removed key keep its leases",
    source: SOURCE,
    file: RUNNER,
    find: "time.commands.onClientChange(change);",
    test: [TESTS, "a removed key loses its leases and its requests"],
  },
  "removal-forgets-reply": {
    title: "drops a removed key's deferred request without a reply, so its operations can run twice",
    source: SOURCE,
    file: RUNNER,
    find: "end(entry, { request, results, wasDeferred: true });\n    }",
    replace: "}",
    test: [TESTS, "a removed key's waiting operations fail"],
  },
  "removal-of-former-gateway": {
    title: "ends the leases of a replaced member's gateway at a later removal",
    source: SOURCE,
    file: "packages/node/src/host/setup/client-changes.ts",
    find: "if (!wasAdmitted(client) || spared.includes(client)) return null;",
    test: [TESTS, "the leases of a replaced member's gateway last"],
  },
  "removal-waits-for-all": {
    title: "lets one member hold up a change of clients",
    source: SOURCE,
    file: "packages/core/src/replica/state/members/epoch-state.ts",
    find: "ready >= clients.readyNeeded",
    replace: "ready > clients.readyNeeded",
    test: [TESTS, "a change of clients does not wait for member"],
  },
  "removal-on-one-word": {
    title: "believes one replica that refuses the client's key",
    source: SOURCE,
    file: "packages/client/src/calls/reachability.ts",
    find: "refusing.length >= faults.oneCorrect",
    replace: "refusing.length >= 1",
    test: [FOLLOWING, "one replica that refuses a client's key"],
  },
});
