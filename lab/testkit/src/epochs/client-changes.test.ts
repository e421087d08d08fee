import { present } from "@destiny/core/kernel/invariant";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodeRequest, type StoreRequest } from "@destiny/core/key-value/requests";
import { decodeResult } from "@destiny/core/key-value/results";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { decodeOutcome } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { toHex } from "@destiny/core/wire/hex";
import { readyFields } from "@destiny/core/wire/members/ready";
import { encodeReconfiguration, reconfigurationOf } from "@destiny/core/wire/members/reconfiguration";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { publicKeyOf } from "@destiny/crypto/signatures/hex-keys";
import { applyAccessRules } from "@destiny/node/genesis/access-rules";
import { digestOfHex } from "@destiny/node/genesis/epoch";
import { clusterOf, type Genesis } from "@destiny/node/genesis/genesis";
import { executionOptionsOf } from "@destiny/node/host/setup/from-genesis";
import { seedsAtHand } from "@destiny/operator/changes/cluster-folder";
import { draftNext } from "@destiny/operator/changes/draft";
import type { Intent } from "@destiny/operator/changes/intent";
import { propose } from "@destiny/operator/changes/plan";
import { approve, approvedChangeOf } from "@destiny/operator/changes/proposal";
import type { Survey } from "@destiny/operator/changes/survey";
import { expect, test } from "vitest";
import { makeCard, makeSurvey, surveyAfter } from "../node/drafts.ts";
import { Diary, diaryCommands, textsOf } from "../time/diary.ts";
import { request, Stage } from "../time/stage.ts";

const START = 1_800_000_000_000;
const HOUR = 3_600_000;
const [ALICE, BOB] = [1, 2].map((fill) => publicKeyOf(new Uint8Array(32).fill(fill))) as [string, string];
const REMOVE_BOB: Intent = { type: "clients", change: { type: "remove-clients", clients: [BOB] } };
const listed = await makeSurvey({ replicas: 3, admission: [ALICE, BOB] });
const open = await makeSurvey({ replicas: 3 });

/** The replicated state of a cluster of three, which executes real descriptions of epochs. */
class Cluster {
  survey: Survey;
  service: Service;
  stage: Stage;
  now = START;
  readonly #create: () => Service;
  #timestamp = 0;

  constructor(survey: Survey, create: () => Service = () => new KeyValue()) {
    this.survey = survey;
    this.#create = create;
    this.service = create();
    this.stage = this.#open();
  }

  #open(after?: Stage): Stage {
    const { current } = this.survey;
    const { clientPolicy, clientChangeOf, epoch } = executionOptionsOf(current);
    applyAccessRules(this.service, current);
    return new Stage(current.parameters, {
      service: this.service,
      overrides: { clientPolicy, clientChangeOf, epoch },
      ...(after && { after, epoch: present(epoch, "an epoch") }),
    });
  }

  request(client: string, operations: Uint8Array[]): Request {
    this.#timestamp += 1;
    return request(digestOfHex(client), this.#timestamp, operations);
  }

  /** Ends a round of the agreed time, and returns the replies. */
  tick(millis = 10): (readonly Uint8Array[])[] {
    this.now += millis;
    return this.stage.execute(...this.stage.readings(this.now));
  }

  /** The result of a request to the store; null if the request is skipped or fails. */
  call(client: string, body: StoreRequest): ReturnType<typeof decodeResult> | null {
    const operation = encodeOperation(OperationKind.Command, encodeRequest(body));
    const [[result] = []] = [...this.stage.execute(this.request(client, [operation])), ...this.tick()];
    const outcome = result && decodeOutcome(result);
    return outcome?.ok === true ? decodeResult(outcome.result) : null;
  }

  /** Puts a key under a new lease of an hour. */
  hold(client: string, key: string): void {
    const granted = this.call(client, { type: "grant", ttlMillis: HOUR });
    const lease = present(granted?.type === "lease" ? granted.lease : null, "a lease");
    const success = [{ type: "put", key, value: Uint8Array.of(1), lease }] as const;
    this.call(client, { type: "transaction", withRevisions: true, compare: [], success, failure: [] });
  }

  existing(...keys: string[]): string[] {
    return keys.filter((key) => (this.service as KeyValue).state.get(encodeUtf8(key)) !== undefined);
  }

  /**
   * Makes a change pending. Returns the next description, and a function that executes the `Ready` of
   * members.
   */
  propose(intent: Intent, edit = (next: Genesis): Genesis => next) {
    const { survey } = this;
    const next = draftNext(survey, intent);
    const proposal = { ...propose(survey, next, {}), next: edit(next) };
    const approved = approvedChangeOf(approve(proposal, survey.current, seedsAtHand(survey)));
    const submitted = this.request(ALICE, [encodeReconfiguration(approved)]);
    for (const approval of reconfigurationOf(submitted)?.approvals ?? []) approval.valid = true;
    this.stage.execute(submitted);
    const ready = (...positions: number[]): (readonly Uint8Array[])[] =>
      positions.flatMap((position) => {
        const key = present(approved.change.required[position], "a host key");
        const { timestamp, operations } = readyFields(key, { ...approved.change, change: approved.digest });
        return this.stage.execute(request(key, timestamp, operations));
      });
    return { next, ready };
  }

  /** Goes through a change, and returns the replies of the epoch's last entry. */
  change(intent: Intent): (readonly Uint8Array[])[] {
    const { next, ready } = this.propose(intent);
    const replies = ready(0, 1);
    if (!this.hasEnded) ready(2);
    expect(this.hasEnded).toBe(true);
    this.survey = surveyAfter(this.survey, next);
    this.service = this.#create();
    this.stage = this.#open(this.stage);
    return replies;
  }

  get hasEnded(): boolean {
    return this.stage.state.epoch.hasEnded;
  }
}

test.each([
  ["lists its clients", listed],
  ["admits anyone", open],
])("a removed key loses its leases and its requests in a cluster that %s", (_, survey) => {
  const cluster = new Cluster(survey);
  cluster.hold(ALICE, "a");
  cluster.hold(BOB, "b");
  cluster.change(REMOVE_BOB);
  cluster.tick();
  expect(cluster.existing("a", "b")).toEqual(["a"]);
  expect(cluster.call(BOB, { type: "grant", ttlMillis: HOUR })).toBeNull();
  expect(cluster.stage.state.executor.admits(digestOfHex(BOB))).toBe(false);
  expect([cluster.stage.state.time.scheduled, cluster.stage.failures]).toEqual([1, []]);

  cluster.change({ type: "clients", change: { type: "add-clients", clients: [BOB] } });
  cluster.hold(BOB, "b");
  expect(cluster.existing("a", "b")).toEqual(["a", "b"]);
});

test("a switch to a list ends the leases of all other keys", () => {
  const cluster = new Cluster(open);
  cluster.hold(ALICE, "a");
  cluster.hold(BOB, "b");
  cluster.change({ type: "clients", change: { type: "add-clients", clients: [ALICE], only: true } });
  cluster.tick();
  expect(cluster.existing("a", "b")).toEqual(["a"]);
});

test("narrowed rules end the leases with a key that their owner may no longer write, and the others still expire", () => {
  const cluster = new Cluster(listed);
  for (const key of ["kept/1", "lost/1"]) cluster.hold(BOB, key);
  const rules = [{ clients: [BOB], read: [""], write: ["kept/"] }];
  cluster.change({ type: "clients", change: { type: "access", rules } });
  cluster.tick(9_000);
  expect(cluster.stage.state.time.leaseTime?.pausedMillis).toBe(0);
  expect(cluster.existing("kept/1", "lost/1")).toEqual(["kept/1"]);
  // One long step would be an outage.
  for (let passed = 0; passed < HOUR; passed += 2_000) cluster.tick(2_000);
  expect(cluster.existing("kept/1")).toEqual([]);
});

test("the leases of a replaced member's gateway last, also through a later removal", async () => {
  const cluster = new Cluster(listed);
  cluster.hold(present(listed.current.replicas[2], "a member").gatewayKey, "lock");
  cluster.change({ type: "replace", member: 2, card: await makeCard(listed, "db7") });
  cluster.change(REMOVE_BOB);
  cluster.tick();
  expect(cluster.existing("lock")).toEqual(["lock"]);
});

test.each(["expireNow", "expireIfForbidden"] as const)("no client can submit %s", (type) => {
  const cluster = new Cluster(listed);
  cluster.hold(ALICE, "a");
  expect(cluster.call(BOB, { type, lease: 1 })).toBeNull();
  expect(cluster.existing("a")).toEqual(["a"]);
});

test("a removed key's waiting operations fail, nothing runs twice, and the commands that a service has scheduled run", () => {
  const cluster = new Cluster(listed, () => new Diary());
  const carol = present(listed.current.replicas[0], "a member").gatewayKey;
  const waiting = cluster.request(BOB, diaryCommands("first", `at ${START + HOUR} deadline`, "now bob"));
  cluster.stage.execute(waiting, cluster.request(carol, diaryCommands("now carol")));
  const replies = cluster.change(REMOVE_BOB);
  expect(replies.map(textsOf)).toEqual([["", "", expect.stringContaining("key was removed")]]);
  cluster.tick();
  cluster.tick(HOUR);
  cluster.change({ type: "clients", change: { type: "add-clients", clients: [BOB] } });
  expect([...cluster.stage.execute(waiting), ...cluster.tick()]).toEqual([]);
  expect((cluster.service as Diary).names).toEqual(["first", "carol", "deadline"]);
});

test.each([0, 1, 2])("a change of clients does not wait for member %i, and needs n − f members", (absent) => {
  const cluster = new Cluster(listed);
  const [first = 0, second = 0] = [0, 1, 2].filter((position) => position !== absent);
  const { ready } = cluster.propose(REMOVE_BOB);
  ready(first, first);
  expect(cluster.hasEnded).toBe(false);
  ready(second);
  expect(cluster.hasEnded).toBe(true);
});

test.each<[string, (next: Genesis) => Genesis]>([
  ["also changes the service", (next) => ({ ...next, service: { name: "key-value", version: "2" } })],
  ["keeps the clients", (next) => ({ ...next, admission: listed.current.admission })],
  ["cannot be read", (next) => ({ ...next, name: "" })],
])("a change that %s waits for all required members", (_, edit) => {
  const cluster = new Cluster(listed);
  cluster.propose(REMOVE_BOB, edit).ready(0, 1);
  expect([cluster.hasEnded, cluster.stage.state.epoch.pending?.readiness]).toEqual([false, [1, 1, 0]]);
});

test.each([true, false])(
  "a member's new signer holds up a change of clients only if it is external: %s",
  (external) => {
    const withSigners = ({ replicas, ...rest }: Genesis): Genesis => ({
      ...rest,
      replicas: replicas.map((each) => (external ? { ...each, signer: { ...each.signer, external } } : each)),
    });
    const current = withSigners(listed.current);
    const cluster = new Cluster({
      ...listed,
      current,
      epochs: [current],
      cluster: toHex(clusterOf(current)),
    });
    const { ready } = cluster.propose(REMOVE_BOB);
    cluster.stage.state.epoch.onReadmitted(digestOfHex(present(current.replicas[2], "a member").hostKey));
    ready(0, 1);
    expect(cluster.hasEnded).toBe(!external);
  },
);
