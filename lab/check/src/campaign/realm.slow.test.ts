import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { Service } from "@destiny/core/service/interface/service";
import { tellLevel } from "@destiny/core/service/interface/tell-level";
import { lineInRealm, placeInRealm } from "@destiny/runtime/placement/placement";
import { RealmService } from "@destiny/runtime/realm/realm-service";
import { seedsFrom } from "@destiny/testkit/test-scope";
import { expect, test } from "vitest";
import { AccountsWorkload } from "../callers/accounts-workload.ts";
import { runWithCallers } from "../callers/run-with-callers.ts";
import { planWithCallers } from "./callers-campaign.ts";
import { subjectOf } from "./subject.ts";

/** The accounts, with a module's variable that queries change and commands store. Only the realm makes replicas agree on it. */
const content = `import { collection, defineService } from "destiny";
  let reads = 0;
  const balance = ({ balances }, account) => (reads += 1, balances.get(account) ?? 0);
  export default defineService({
    name: "accounts",
    collections: { balances: collection(), deposits: collection() },
    commands: {
      deposit(state, { account, amount }) {
        state.balances.set(account, balance(state, account) + amount);
        state.deposits.set(account + "/" + amount, reads);
        return balance(state, account);
      },
    },
    queries: {
      balance,
      count: ({ deposits }, prefix) => [...deposits.keys({ prefix })].length,
      isOdd: (state, account) => balance(state, account) % 2,
      all: ({ deposits }) => deposits.size,
      mine: ({ deposits }, _, context) => [deposits.size, deposits.size % 4 < 2 ? "anybody" : context.caller],
    },
  });`;
const MODULES = [{ path: "/app/service.mjs", content, exports: null, imports: {} }];
const source = () => MODULES;
const SUBJECT = subjectOf({ protocol: "destiny", n: 3, slow: 0 });
const SEEDS_MAX = 60;

class RealmWorkload extends AccountsWorkload {
  override createService(): Service {
    const version = present(lineInRealm(source)?.at(-1), "a service in the realm");
    const placed = placeInRealm(source, version);
    if (typeof placed === "string") throw new Error(placed);
    const service = new RealmService(placed);
    tellLevel(service.state, { featureLevel: NEWEST_FEATURE_LEVEL }, {});
    return service;
  }
}

test("replicas agree on a module's variable in the realm, under faults, lies and changes", async () => {
  let transfers = 0;
  for (const seed of seedsFrom(1, SEEDS_MAX)) {
    const plan = planWithCallers(SUBJECT, seed);
    if (plan.isDirected || plan.parameters.featureLevel !== undefined) continue;
    const { finding, tally } = await runWithCallers({ ...SUBJECT, plan }, new RealmWorkload());
    expect(finding, `seed ${seed}`).toBeNull();
    transfers += tally.get("state transfers");
    if (transfers > 0) break;
  }
  expect(transfers).toBeGreaterThan(0);
});
