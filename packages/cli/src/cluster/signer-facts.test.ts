import type { Genesis } from "@destiny/node/genesis/genesis";
import type { StatusReport } from "@destiny/node/observability/status-report";
import { expect, test } from "vitest";
import { trustFactsOf, trustText, trustWarningsOf } from "./signer-facts.ts";

function cluster(...external: boolean[]): Genesis {
  return {
    protocol: "destiny",
    parameters: { slowReplicas: 0 },
    administrators: { keys: ["a", "b", "c"], threshold: 2 },
    replicas: external.map((is, id) => ({ id, signer: is ? { external: true } : {} })),
  } as unknown as Genesis;
}

const EXTERNAL = cluster(true, true, true);

function inForce(...bootEpochs: number[]): Pick<StatusReport, "signers"> {
  return { signers: bootEpochs.map((bootEpoch) => ({ bootEpoch, external: true })) };
}

function status(replica: number, changes: Partial<StatusReport> = {}): StatusReport {
  const own = { trust: "T2", bootEpoch: 70 + replica, configuration: 0, admittedWith: 0 };
  return { replica, member: replica, ...own, ...inForce(70, 71, 72), ...changes } as StatusReport;
}

function text(genesis: Genesis, ...statuses: (StatusReport | null)[]): string {
  const facts = trustFactsOf(genesis, statuses);
  return [...trustWarningsOf(facts), trustText(genesis, facts)].join("\n");
}

function bootEpochs(...statuses: (StatusReport | null)[]): (number | null)[] {
  return trustFactsOf(EXTERNAL, statuses).signers.map(({ bootEpoch }) => bootEpoch);
}

test("the peers tell the boot epoch of a signer whose replica is down", () => {
  const shown = text(EXTERNAL, null, status(1), status(2));
  expect(shown).toMatch(/^replica 0 +external +70 +-$/m);
  expect(shown).toContain("A new external signer needs the approval of 2 of the 3 administrators.");
  expect(shown).not.toContain("power");
});

test("a replica that awaits approval is named, and the boot epoch is that of the signer to replace", () => {
  const waiting = status(0, { bootEpoch: 99, admittedWith: null, awaitedApproval: "one more\u001b[2J" });
  const shown = text(EXTERNAL, waiting, status(1), status(2));
  expect(shown).toMatch(/^replica 0 +external +70 +T2$/m);
  expect(shown).toContain("Replica 0 awaits approval: one more");
  expect(shown).not.toContain("\u001b");
});

test("the boot epoch that most replicas report counts, and in a tie the newer one", () => {
  const further = status(2, { configuration: 1, ...inForce(99, 71, 72) });
  expect(bootEpochs(status(0), status(1), further)[0]).toBe(70);
  expect(bootEpochs(null, status(1), further)[0]).toBe(99);
});

test("signers that report T3 add a warning, and change nothing in what the cluster is said to survive", () => {
  const attested = (id: number): StatusReport => status(id, { trust: "T3" });
  expect(text(EXTERNAL, attested(0), status(1), attested(2))).toMatch(
    /signers of replicas 0 and 2 report tier T3.*no proof\. If more than 1 such signer loses power, the cluster stops for good/,
  );
  const embedded = text(cluster(false, false, false), attested(0), attested(1), attested(2));
  expect(embedded).toContain("but no intruder, because each signer is embedded");
  expect(embedded).toContain("A new signer needs no approval.");
});
