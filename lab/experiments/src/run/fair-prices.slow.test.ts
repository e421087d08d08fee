import { expect, test } from "vitest";
import { openProfile } from "../profiles/open-profile.ts";
import { scaleProfile } from "../profiles/scale-profile.ts";
import type { RoleUse } from "./run-result.ts";
import { closedLoad, type Scenario } from "./scenario.ts";
import { simulateWith } from "./simulate.ts";

const PAPER = openProfile("paper-2022");
const WAN = "uniform:5";
const OVERHEAD = PAPER.overhead.factor;
/** 200 commands of 512 + 18 bytes. */
const BATCH_BYTES = 106_000;

/** The roles of a short run with four replicas, on the paper's machine with some of its prices multiplied. */
function run(
  protocol: string,
  scale: Record<string, number>,
  changes: Partial<Scenario> = {},
): readonly RoleUse[] {
  const scenario: Scenario = {
    protocol,
    replicas: 4,
    seed: 1,
    warmUp: 0,
    duration: 200_000,
    wan: WAN,
    profile: "",
    without: [],
    batch: 200,
    bundle: 200,
    payloadBytes: 512,
    load: closedLoad(4, 1, WAN),
    events: [],
    exact: true,
    ...changes,
  };
  const { roles, violations } = simulateWith(
    { profile: scaleProfile(PAPER, scale), together: false },
    scenario,
  );
  expect(violations).toEqual([]);
  return roles;
}

/** The factors that leave one price of messages' contents, and no other price of receiving. */
function only(name: string): Record<string, number> {
  const others = Object.keys(PAPER.contents ?? {}).filter((each) => each !== name);
  return { receive: 0, ...Object.fromEntries(others.map((each) => [`contents.${each}`, 0])) };
}

function total(roles: readonly RoleUse[], of: (role: RoleUse) => number | undefined): number {
  return roles.reduce((sum, role) => sum + role.replicas * (of(role) ?? 0), 0);
}

/** Micros of one activity at all replicas, without the overhead. */
function micros(roles: readonly RoleUse[], activity: string): number {
  return (total(roles, ({ cpuSeconds }) => cpuSeconds[activity]) * 1e6) / OVERHEAD;
}

function sent(roles: readonly RoleUse[], kind: string): number {
  return total(roles, ({ sentMessages }) => sentMessages[kind]);
}

/** How often a receiver pays a price of 1.65 ns a byte for each batch. */
function passes(protocol: string, price: string, kind: string): number {
  const roles = run(protocol, only(price));
  const batches = total(roles, ({ sentBytes }) => sentBytes[kind]) / BATCH_BYTES;
  return Math.round(micros(roles, "receive") / (batches * BATCH_BYTES * 0.00165));
}

test.each([
  ["single-sbft", "PrePrepare", 0, 0],
  ["dqsbft", "PrePrepare", 0, 0],
  ["destiny", "Prepare", 0, 0],
  ["single-pbft-signed", "PrePrepare", 0, 0],
  ["dqpbft", "PrePrepare", 1, 0],
  ["dispel", "DispelBatch", 1, 0],
  ["dqhybster", "Prepare", 0, 1],
])("%s hashes a batch once, and checks only its own MACs over it", (protocol, kind, macs, trustedMacs) => {
  const found = ["digest", "macChecked", "trustedMac"].map((price) => passes(protocol, price, kind));
  expect(found).toEqual([1, macs, trustedMacs]);
});

test.each([
  ["single-linear-hybster", "Commit"],
  ["single-sbft", "SbftFast"],
  ["chained-hotstuff", "HotStuffBlock"],
])("%s pays for the certificate in each %s", (protocol, kind) => {
  const roles = run(protocol, only("certificate"));
  expect(micros(roles, "receive") / sent(roles, kind)).toBeGreaterThan(0.8 * 3_250);
});

test.each([
  ["single-pbft", ["PrePrepare", "PrePrepare"]],
  ["single-linear-hybster", ["Prepare", "Prepare"]],
  ["single-pbft-signed", ["PrePrepare", "PrePrepare", "PbftPrepare", "PbftCommit"]],
  ["prime", ["PrimeBatch", "PrimeSummary", "PrePrepare"]],
])("%s pays for the signatures of clients and of replicas", (protocol, kinds) => {
  const roles = run(protocol, only("signature"));
  const signatures = kinds.reduce((sum, kind) => sum + sent(roles, kind), 0);
  // Some messages are still on their way when the run ends.
  expect(micros(roles, "receive") / (49 * signatures)).toBeGreaterThan(0.85);
  expect(micros(roles, "receive") / (49 * signatures)).toBeLessThan(1.001);
});

test.each(["single-hybster", "dqhybster", "single-linear-hybster", "destiny"])(
  "%s: the enclave takes as long for a batch at high load as at low load",
  (protocol) => {
    const [low = 0, high = 0] = [1, 60].map((clients) => {
      // A slow loop makes many proposals before the enclave gets the first.
      const scale = { "other.request.loop": 10, "certify.default": 0.1 };
      const changes = { load: closedLoad(clients, 1, WAN), duration: 400_000 };
      const roles = run(protocol, scale, changes);
      const batches = total(roles, ({ sentBytes }) => sentBytes["Prepare"]) / BATCH_BYTES / 3;
      const signatures = (sent(roles, "Prepare") * 4) / 3 + sent(roles, "ExecSig") * (4 / 3);
      return (
        micros(roles, "certify") /
        (protocol.includes("linear") || protocol === "destiny" ? signatures : batches)
      );
    });
    expect(high / low).toBeGreaterThan(0.9);
    expect(high / low).toBeLessThan(1.1);
  },
);

test.each([
  ["prime", "PrimeAcks"],
  ["dispel", "DispelVotes"],
])("%s: a vote in a bundle costs the bytes and the time of a vote of PBFT", (protocol, kind) => {
  // Above 16 replicas these protocols hold votes back to bundle them.
  const changes = { replicas: 17, load: closedLoad(34, 1, WAN), duration: 20_000 };
  const others = ["PrimeBatch", "PrimeSummary", "PrePrepare", "PbftPrepare", "PbftCommit", "DispelBatch"];
  const free = [...others, "PrimeProbe", "PrimePace", "Status"].map((name) => [`receive.${name}`, 0]);
  const roles = run(protocol, Object.fromEntries(free), changes);
  const votes = total(roles, ({ sentBytes }) => sentBytes[kind]) / 232;
  expect(votes).toBeGreaterThan(2 * sent(roles, kind));
  expect(micros(roles, "receive") / (4 * votes)).toBeGreaterThan(0.5);
  expect(micros(roles, "receive") / (4 * votes)).toBeLessThan(1.001);
});

test("counted votes cost what delivered votes cost", () => {
  const [counted = 0, delivered = 0] = [false, true].map((exact) => {
    const roles = run("single-pbft-signed", {}, { replicas: 7, exact });
    return micros(roles, "receive") / sent(roles, "PbftCommit");
  });
  expect(counted / delivered).toBeCloseTo(1, 1);
});

test("a reply costs its bytes", () => {
  const roles = run("single-pbft", {
    "other.request": 0,
    "other.reply.loop": 0,
    "other.reply.beside.micros": 0,
  });
  expect(micros(roles, "clients")).toBeGreaterThan(0);
});

test.each([
  ["rcc", "PrePrepare", true],
  ["mirbft-static", "PrePrepare", true],
  ["dispel", "DispelBatch", true],
  ["dqpbft", "PrePrepare", false],
  ["prime", "PrimeBatch", false],
])("%s: replica 0 has clients unless it orders for the others", (protocol, kind, hasClients) => {
  const [first] = run(protocol, {});
  expect((first?.sentBytes[kind] ?? 0) > BATCH_BYTES).toBe(hasClients);
});

test("a replica pays once for a certificate that arrives many times", () => {
  // With a pull delay below the round trip, peers repeat their shares and proofs for every slot.
  const roles = run("single-sbft", only("certificate"), { parameters: { pullDelay: 2_000 } });
  const copies = ["SbftFast", "SbftPrepare", "SbftSlow"].reduce((sum, kind) => sum + sent(roles, kind), 0);
  const verified = micros(roles, "receive") / 3_250;
  const batches = total(roles, ({ sentBytes }) => sentBytes["PrePrepare"]) / BATCH_BYTES;
  expect(verified).toBeGreaterThan(0.5 * batches);
  expect(verified).toBeLessThan(0.5 * copies);
});
