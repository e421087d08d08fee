import type { InstanceStatus } from "@destiny/core/ordering/orderer";
import { expect, test } from "vitest";
import type { PeerReport, StatusReport } from "../observability/status-report.ts";
import { type ClusterReports, clusterView, unreadinessOf } from "./cluster-view.ts";
import { divergences } from "./divergences.ts";
import type { ProcessReport } from "./live-report.ts";

const at = 1_000_000;
const N = 3;

/** Dissemination by each replica, and replica `primary` orders. */
function instances(primary = 0, active = true): InstanceStatus[] {
  const one = { view: 0, active: true, probation: 0, low: 0, decided: 9, known: 9, complainers: [] };
  const counts = { entered: 0, viewChanges: 0, reinstatements: 0, complaints: 0 };
  return Array.from({ length: N + 1 }, (_, instance) => {
    const orders = instance === N;
    return { ...one, ...counts, instance, primary: orders ? primary : instance, active: !orders || active };
  });
}

function status(replica: number, changes: Partial<StatusReport> = {}): StatusReport {
  const well = { executed: 100, stable: 64, lag: 0, transfer: null, admittedWith: 0, instances: instances() };
  const peers = [0, 1, 2]
    .filter((peer) => peer !== replica)
    .map((peer) => ({
      replica: peer,
      linked: true,
      link: null,
      silentSeconds: 0,
      executed: null,
      stable: null,
    }));
  const facts = { n: N, f: 1, quorum: 2, checkpoint: { seq: 64, digest: "aa" } };
  return { replica, member: replica, peers, ...facts, ...well, ...changes } as StatusReport;
}

/** A status whose two peers have sent nothing for so many seconds. */
function withSilentPeers(replica: number, silentSeconds: number): StatusReport {
  return status(replica, { peers: status(replica).peers.map((peer) => ({ ...peer, silentSeconds })) });
}

function view({ statuses = [0, 1, 2].map((id) => status(id)), ...known }: Partial<ClusterReports>) {
  const cluster = { protocol: "destiny", n: N, f: 1, quorum: 2, keyValue: true };
  const seen = clusterView({
    cluster,
    statuses,
    processes: null,
    at,
    ...known,
  });
  return { ...seen, says: seen.remarks.map(({ text }) => text.replaceAll("\u00A0", " ")).join(" ") };
}

/** All run but those that are named with another state, since four seconds. */
function processes(states: Readonly<Record<number, ProcessReport["state"]>>): ProcessReport[] {
  return [0, 1, 2].map((replica) => ({ replica, state: states[replica] ?? "running", since: at - 4_000 }));
}

test("a replica whose new external signer lacks approvals says so", () => {
  const waiting = status(1, { admittedWith: null, awaitedApproval: "one more approval" });
  expect(view({ statuses: [status(0), waiting, status(2)] }).says).toContain(
    "Replica 1 is awaiting approval.",
  );
});

test("wrong clocks and an agreed time that is ahead are named, and make no replica unready", () => {
  const time = { agreed: 1, deferred: 0, scheduled: 0, clocksDisagree: false };
  const statuses = [
    status(0, { time: { ...time, aheadMillis: 86_400_000, clocksDisagree: true } }),
    status(1, { time: { ...time, aheadMillis: 86_400_000 } }),
    status(2, { time: { ...time, jumpMillis: 600_000 } }),
  ];
  const { says } = view({ statuses });
  expect(says).toContain("The clocks disagree");
  expect(says).toContain("The agreed time is 24 h ahead of the clock of replicas 0 and 1.");
  expect(says).toContain("The clock of replica 2 has jumped 10 min ahead.");
  expect(statuses.flatMap(unreadinessOf)).toEqual([]);
});

test("a cluster that is well says how many may fail", () => {
  const { remarks, replicas } = view({});
  expect(remarks).toEqual([{ level: "good", text: "All 3 replicas work. Any one of them may fail." }]);
  expect(replicas.map(({ orders, coordinates }) => [orders, coordinates])).toEqual([
    [true, true],
    [false, true],
    [false, true],
  ]);
});

test("without one the others go on; without a quorum commands wait, and it says for what", () => {
  const one = view({ statuses: [status(0), status(1)], processes: processes({ 2: "killed" }) });
  expect(one.remarks[0]?.level).toBe("notice");
  expect(one.says).toBe("Replica 2 was killed 4 s ago. The other 2 go on. If one more fails, commands wait.");
  const two = view({ statuses: [status(0)], processes: processes({ 1: "frozen", 2: "stopped" }) });
  expect(two.remarks[0]?.level).toBe("bad");
  expect(two.says).toMatch(/1 of 3 replicas work, and it takes 2\. Commands wait until 1 more is back\./);
  const frozen = view({ statuses: [status(0), status(1)], processes: processes({ 2: "frozen" }) });
  expect(frozen.says).toMatch(/^Replica 2 has been frozen for 4 s\./);
  const ended = view({ statuses: [status(0), status(1)], processes: processes({ 2: "ended" }) });
  expect(ended.says).toMatch(/^Replica 2 ended 4 s ago\./);
});

test("while nobody orders, commands wait for another to take over", () => {
  const dead = view({ statuses: [status(1), status(2)], processes: processes({ 0: "killed" }) });
  expect(dead.says).toMatch(/Replica 0 ordered: commands wait until another has taken over\.$/);
  const changing = { instances: instances(1, false) };
  const next = view({
    statuses: [status(1, changing), status(2, changing)],
    processes: processes({ 0: "killed" }),
  });
  expect(next.says).toMatch(/Replica 1 is taking over the ordering: commands wait until it has\.$/);
});

test("commands do not wait for a replica that has left its views alone", () => {
  const left = instances().map((each) => ({ ...each, view: 1, primary: 1, active: false }));
  const alone = status(2, { instances: left, executed: 101 });
  expect(view({ statuses: [alone, status(0), status(1)] }).says).toBe(
    "All 3 replicas work. Any one of them may fail.",
  );
  expect(view({ statuses: [alone] }).says).toMatch(
    /^Replica 2 waits for replica 1 to take over the ordering\./,
  );
});

test("where rounds take all instances, commands wait for the one of an absent replica", () => {
  const rounds = { instances: instances().slice(0, N) };
  const all = view({ statuses: [0, 1, 2].map((id) => status(id, rounds)) });
  expect(all.order).toBeNull();
  expect(all.replicas.some(({ orders }) => orders)).toBe(false);
  const killed = processes({ 2: "killed" });
  const waiting = view({ statuses: [status(0, rounds), status(1, rounds)], processes: killed });
  expect(waiting.says).toMatch(
    /Commands wait until another replica has taken over the instance of replica 2\.$/,
  );
  const substituted = {
    instances: rounds.instances.map((each) => ({ ...each, primary: each.instance % 2 })),
  };
  const going = view({ statuses: [status(0, substituted), status(1, substituted)], processes: killed });
  expect(going.says).toMatch(/The other 2 go on/);
});

test("a gateway judges the others by their silence", () => {
  const peer = { linked: true, link: null, silentSeconds: 0, executed: 98, stable: 64 };
  const peers: PeerReport[] = [
    { ...peer, replica: 1 },
    { ...peer, replica: 2, silentSeconds: 9 },
  ];
  const { replicas, says } = view({ statuses: [status(0, { peers })] });
  expect(replicas.map(({ condition }) => condition)).toEqual(["working", "working", "away"]);
  expect(replicas[1]).toMatchObject({ executed: 98, stable: 64, status: null });
  expect(says).toMatch(/^Replica 2 has been silent for 9 s\./);
});

test("a replica that comes back says what it is at", () => {
  const fetching = status(2, { transfer: { pages: 40, pagesDone: 10 } as StatusReport["transfer"] });
  expect(view({ statuses: [status(0), status(1), fetching] }).says).toMatch(
    /Replica 2 is fetching the state: 10 of 40 pages\./,
  );
  expect(view({ statuses: [status(0), status(1), status(2, { lag: 500 })] }).says).toMatch(
    /Replica 2 is catching up, 500 slots behind\./,
  );
  expect(view({ statuses: [status(0), status(1), status(2, { admittedWith: null })] }).says).toMatch(
    /Replica 2 is awaiting admission\./,
  );
});

test("states that differ come before everything else", () => {
  const other = status(2, { checkpoint: { seq: 64, digest: "bb" } });
  const { remarks } = view({ statuses: [status(0), status(1), other] });
  expect(remarks[0]).toEqual({
    level: "bad",
    text: expect.stringMatching(
      /^The replicas disagree: replicas 0 and 2 differ after slot 64\. .*destiny roll-back/,
    ),
  });
});

test.each([
  [1, /The other 2 go on.*Stop that replica/],
  [2, /^No quorum: a disagreement has stopped replicas 0 and 1\. Follow(?!.*Stop that replica)/],
  [3, /^No quorum: a disagreement has stopped replicas 0, 1 and 2\. Follow(?!.*Stop that replica)/],
])("the remedy for %i replicas that have stopped depends on the quorum", (count, text) => {
  const disagreement = { kind: "state", slot: 64, members: [], call: null } as const;
  const statuses = [0, 1, 2].map((id) =>
    status(id, id < count ? { disagreement, instances: [] } : { instances: instances(2) }),
  );
  expect(view({ statuses }).says).toMatch(text);
});

const PROGRESS = { stalledSeconds: 0, unconfirmedSeconds: 0, differingPeers: [] };

test.each([
  ["states differ", status(0, { progress: { ...PROGRESS, unconfirmedSeconds: 3, differingPeers: [1, 2] } })],
  ["nothing has executed", status(0, { progress: { ...PROGRESS, stalledSeconds: 10 } })],
  ["linked peers are silent", withSilentPeers(0, 3)],
])("readiness and the view of the cluster are both red when %s", (_, own) => {
  expect(unreadinessOf(own)).toHaveLength(1);
  const { remarks, replicas } = view({ statuses: [own] });
  expect(remarks[0]?.level).toBe("bad");
  expect(replicas[0]?.condition).toBe("blocked");
});

test("a gateway does not show peers as working whose states differ from its own", () => {
  const own = status(0, { progress: { ...PROGRESS, unconfirmedSeconds: 3, differingPeers: [1, 2] } });
  expect(view({ statuses: [own] }).replicas.map(({ state }) => state)).toEqual(
    Array(3).fill("state differs"),
  );
});

test("one peer with another digest, or a short wait, leaves a replica ready", () => {
  const own = status(0, { progress: { stalledSeconds: 9, unconfirmedSeconds: 60, differingPeers: [2] } });
  expect(unreadinessOf(own)).toEqual([]);
  expect(view({ statuses: [own] }).remarks[0]?.level).toBe("good");
});

test("replicas that all answer have no quorum if they are cut off from each other or await admission", () => {
  expect(view({ statuses: [0, 1, 2].map((id) => withSilentPeers(id, 9)) }).says).toMatch(/^No quorum: fewer/);
  const waiting = [1, 2].map((id) => status(id, { admittedWith: null }));
  expect(view({ statuses: [status(0), ...waiting] }).says).toMatch(/^No quorum: 1 of 3/);
});

test("commands go on only while a quorum votes", () => {
  const starting = processes({ 0: "starting", 1: "starting", 2: "starting" });
  expect(view({ statuses: [], processes: starting }).says).toMatch(/^No quorum: 0 of 3 replicas work/);
  const returning = processes({ 1: "starting", 2: "killed" });
  expect(view({ statuses: [status(0)], processes: returning }).says).toMatch(/^No quorum: 1 of 3/);
  const saysWith = (change: Partial<StatusReport>): string =>
    view({ statuses: [status(0), status(1, change), status(2, change)] }).says;
  expect(saysWith({ current: false })).toMatch(/^No quorum: 1 of 3/);
  expect(saysWith({ transfer: { seq: 128, pages: 256, pagesDone: 4 } })).toMatch(/^No quorum: 1 of 3/);
  expect(saysWith({ lag: null })).toMatch(/^No quorum: fewer/);
  // One faulty peer can claim any progress.
  expect(saysWith({ lag: 500, current: true })).toMatch(/^Commands go on/);
  expect(view({ statuses: [status(0), status(1)], processes: processes({ 2: "starting" }) }).says).toBe(
    "Commands go on. Replica 2 is starting.",
  );
});

test("a replica that is starting does not count among those that may still fail", () => {
  const statuses = [0, 1, 2].map((id) => status(id));
  const others: ProcessReport[] = [
    { replica: 3, state: "starting", since: at },
    { replica: 4, state: "killed", since: at },
  ];
  const { says } = view({ cluster: { n: 5, f: 2, quorum: 3 }, statuses, processes: others });
  expect(says).toContain("3 others go on. If one more fails, commands wait.");
});

test("a replica is not ready unless a quorum confirms it, however small its lag is", () => {
  const behind = status(2, { lag: 1, current: false });
  expect(unreadinessOf(behind)).toEqual(["no quorum confirms that it is up to date"]);
  expect(view({ statuses: [status(0), status(1), behind] }).says).toBe(
    "Commands go on. Replica 2 is possibly out of date.",
  );
  expect(unreadinessOf(status(2, { lag: 1, current: true }))).toEqual([]);
});

test("a replica that is not ready says what it waits for", () => {
  const reasonsOf = (change: Partial<StatusReport>): string => unreadinessOf(status(0, change)).join("; ");
  expect(reasonsOf({ lag: 3 })).toBe("");
  expect(reasonsOf({ peers: [] })).toBe("it reaches 1 of the 2 replicas that a decision takes");
  expect(reasonsOf({ transfer: { seq: 128, pages: 256, pagesDone: 4 } })).toMatch(/state of slot 128/);
  expect(reasonsOf({ lag: null })).toBe("it hears too few peers to know how far they are");
  expect(reasonsOf({ admittedWith: null, lag: 64 })).toBe(
    "its trusted signer awaits admission; it is 64 slots behind",
  );
});

test("replicas differ only if they have other digests after the same slot", () => {
  const after = (replica: number, seq: number, digest: string | null): StatusReport =>
    status(replica, { checkpoint: { seq, digest } });
  const statuses = [after(0, 64, "aa"), after(1, 128, "bb"), after(2, 64, "cc"), null, after(4, 0, null)];
  expect(divergences(statuses)).toEqual(["replicas 0 and 2 differ after slot 64"]);
  expect(divergences([after(0, 64, "aa"), after(1, 128, "bb")])).toEqual([]);
});

test("in a later epoch replicas have their member numbers, and only members of that epoch are compared", () => {
  const epoch = { number: 2, slotsBefore: 64, featureLevel: 3, service: null, members: [0, 7, 2] };
  const inEpoch = (id: number, changes: Partial<StatusReport> = {}): StatusReport =>
    status(id, { epoch, member: epoch.members[id] ?? 0, role: "member", ...changes });
  expect(
    view({ statuses: [inEpoch(0), inEpoch(2)], processes: [{ replica: 7, state: "killed", since: at }] })
      .says,
  ).toContain("Replica 7 was killed");
  const checkpoint = { seq: 64, digest: "bb" };
  const late = inEpoch(1, { epoch: { ...epoch, number: 1 }, checkpoint });
  const leaver = inEpoch(0, { role: "leaving", member: 1, lag: null });
  expect(view({ statuses: [leaver, inEpoch(0), late, inEpoch(2)] }).says).toBe(
    "Commands go on. Replica 7 is in epoch 1.",
  );
  expect(divergences([inEpoch(0), late, inEpoch(1, { checkpoint })])).toEqual([
    "replicas 0 and 7 differ after slot 64",
  ]);
  const change = { digest: "cc", ready: 2, required: 3, unready: "it lacks version 2" };
  expect(view({ statuses: [inEpoch(0), inEpoch(1, { change }), inEpoch(2)] }).says).toContain(
    "2 of 3 replicas are ready. Replica 7 is not ready: it lacks version 2.",
  );
});

test("while an epoch begins, a missing quorum is no failure unless too few replicas run", () => {
  const statuses = [0, 1, 2].map((id) => withSilentPeers(id, 3));
  expect(view({ statuses }).says).toMatch(/^No quorum/);
  const changing = view({ statuses, beginningEpoch: 2, processes: processes({ 2: "killed" }) });
  expect(changing.remarks).toEqual([
    { level: "notice", text: expect.stringContaining("changes to epoch 2") },
  ]);
  expect(changing.replicas.map(({ condition }) => condition)).toEqual(["recovering", "recovering", "away"]);
  const killed = processes({ 1: "killed", 2: "killed" });
  expect(view({ statuses, beginningEpoch: 2, processes: killed }).says).toMatch(/^No quorum/);
  expect(view({ beginningEpoch: 2 }).says).toMatch(/^All 3 replicas work/);
});
