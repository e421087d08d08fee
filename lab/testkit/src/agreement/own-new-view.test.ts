import {
  type Agreement,
  type AgreementContext,
  type AgreementProtocol,
  GENESIS_MEMBERS,
} from "@destiny/core/agreement/agreement";
import { pbft } from "@destiny/core/agreement/pbft/pbft";
import { UntrustedTimer } from "@destiny/core/agreement/shared/timers";
import { PbftNewView } from "@destiny/core/agreement/shared/untrusted/messages";
import type { Effect } from "@destiny/core/effects/effects";
import { FaultModel } from "@destiny/core/kernel/fault-model";
import { present } from "@destiny/core/kernel/invariant";
import {
  COMPOSITION,
  type OrdererContext,
  type OrderingProtocol,
  type Saved,
} from "@destiny/core/ordering/orderer";
import { defaultParameters } from "@destiny/core/parameters";
import type { Message } from "@destiny/core/wire/peers/messages";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { MirKind } from "@destiny/protocols/mirbft/messages";
import { mirbft } from "@destiny/protocols/mirbft/mirbft";
import { sbft } from "@destiny/protocols/sbft/sbft";
import { single } from "@destiny/protocols/single/single";
import { describe, expect, test } from "vitest";

type Protocol = readonly [(agreement: AgreementProtocol) => OrderingProtocol, AgreementProtocol];
type Member = ReturnType<typeof start>;

const PBFT = pbft({ authentication: "mac" });
const SIGNED = { type: "certified", share: new Uint8Array(64), certificate: new Uint8Array(64) } as const;
const MIRBFT_VOTES_TIMER = 2;

function start([ordering, protocol]: Protocol, self: number, records: Saved["records"][number][] = []) {
  const effects: Effect[] = [];
  let agreement: Agreement | undefined;
  const create = (context: AgreementContext): Agreement => (agreement ??= protocol.create(context));
  const orderer = ordering({ ...protocol, create }).create({
    self,
    outbox: effects,
    faults: FaultModel.byzantine(4),
    parameters: defaultParameters(4),
    members: GENESIS_MEMBERS,
    silent: new Set([3]),
    unheard: new Set(),
    hash: digestOf,
    superior: { behind: false, moved: () => undefined },
  } as unknown as OrdererContext);
  orderer.start({ part: null, anchor: null, records });
  const timers = new Set<number>();
  return {
    self,
    effects,
    records,
    timers,
    signs: true,
    orderer,
    agreement: present(agreement, "an instance"),
  };
}

/** Three of four replicas, which have left view 0. Replica 1 is the next primary. */
function leaveView(protocol: Protocol): readonly [Member, Member, Member] {
  const all = [start(protocol, 0), start(protocol, 1), start(protocol, 2)] as const;
  for (const { agreement } of all) agreement.suspect(1);
  return all;
}

function performLocally({ records, timers, signs, orderer }: Member, effect: Effect | undefined): void {
  if (effect?.type === "persist") records.push(effect.record);
  if (effect?.type === "certify" && signs) orderer.complete(effect.job, SIGNED);
  if (effect?.type === "set-timer" && effect.instance === 0) timers.add(effect.timer);
  if (effect?.type === "cancel-timer" && effect.instance === 0) timers.delete(effect.timer);
}

/** Performs all effects in their order. `isLost` sees each message as it leaves. */
function run(all: readonly Member[], isLost = (_message: Message, _from: number) => false): void {
  const step = (member: Member): void => {
    const { self, effects } = member;
    const effect = effects.shift();
    performLocally(member, effect);
    if ((effect?.type !== "send" && effect?.type !== "broadcast") || isLost(effect.message, self)) return;
    const receivers = all.filter((each) =>
      effect.type === "send" ? each.self === effect.to : each.self !== self,
    );
    for (const each of receivers) each.orderer.receive(self, effect.instance, effect.message);
  };
  while (all.some(({ effects }) => effects.length > 0)) all.forEach(step);
}

const inView1 = (all: readonly Member[]): number[] =>
  all.filter(({ agreement }) => agreement.active && agreement.view === 1).map(({ self }) => self);

describe.each<[string, Protocol]>([
  ["PBFT", [single, PBFT]],
  ["SBFT", [single, sbft]],
  ["MirBFT", [mirbft, PBFT]],
])("%s", (_, protocol) => {
  test("a primary logs its NewView once, before it leaves", () => {
    const all = leaveView(protocol);
    const { records, agreement } = all[1];
    let restarted: Member | undefined;
    run(all, (message) => {
      if (message instanceof PbftNewView) restarted ??= start(protocol, 1, [...records]);
      return false;
    });
    expect(inView1(all)).toEqual([0, 1, 2]);
    expect(restarted?.agreement.active).toBe(true);
    expect(restarted?.agreement.standing).toEqual(agreement.standing);
    expect(records.filter(({ message }) => "newView" in message && message.newView !== null)).toHaveLength(1);
  });

  test.each([false, true])("backups get a lost NewView; restart of the primary: %s", (restarts) => {
    const [first, primary, last] = leaveView(protocol);
    run([first, primary, last], (message) => message instanceof PbftNewView);
    const all = [first, restarts ? start(protocol, 1, primary.records) : primary, last];
    expect(inView1(all)).toEqual([1]);
    for (let resends = 0; resends < 2; resends += 1) {
      for (const { orderer } of all) orderer.expire(0, UntrustedTimer.Resend);
      run(all);
    }
    expect(inView1(all)).toEqual([0, 1, 2]);
  });
});

describe.each<[string, Protocol]>([
  ["PBFT", [single, PBFT]],
  ["PBFT with signatures", [single, pbft({ authentication: "signature" })]],
  ["SBFT", [single, sbft]],
])("%s: after a restart, nobody can verify the NewView that one replica has", (_, protocol) => {
  const standings = (all: readonly Member[]): string[] =>
    all.map(({ agreement }) => `${agreement.active ? "in" : "to"} ${agreement.view}`);

  function restartAndWait(members: readonly Member[]): string[] {
    const all = members.map(({ self, records }) => start(protocol, self, records));
    for (let round = 0; round < 8; round += 1) {
      for (const timer of [UntrustedTimer.Resend, UntrustedTimer.ViewChange]) {
        run(all);
        for (const { timers, orderer } of all) if (timers.delete(timer)) orderer.expire(0, timer);
      }
    }
    return standings(all);
  }

  test("11: a peer that asks for an earlier view is taken along", () => {
    const [first, down, primary] = leaveView(protocol);
    const late = start(protocol, 3);
    for (const { agreement } of [first, down, primary]) agreement.suspect(2);
    run([first, down, primary], (message) => message instanceof PbftNewView);
    late.agreement.suspect(1);
    run([late]);
    expect(standings([first, primary, late])).toEqual(["to 2", "in 2", "to 1"]);
    expect(restartAndWait([first, primary, late])).toEqual(["in 3", "in 3", "in 3"]);
  });

  test("11: a replica that entered before it had signed its view change counts for the timer", () => {
    const [first, primary, last] = leaveView(protocol);
    const hasty = { ...start(protocol, 3), signs: false };
    run([first, primary, last], (message, from) => {
      hasty.orderer.receive(from, 0, message);
      return message instanceof PbftNewView;
    });
    run([hasty]);
    expect(standings([first, last, hasty])).toEqual(["to 1", "to 1", "in 1"]);
    expect(restartAndWait([first, last, hasty])).toEqual(["in 2", "in 2", "in 2"]);
  });
});

test("MirBFT's backups get the primary's lost ready vote", () => {
  const all = leaveView([mirbft, PBFT]);
  run(all, ({ kind }, from) => from === 1 && kind === MirKind.Ready);
  expect(inView1(all)).toEqual([1]);
  for (const { orderer } of all) orderer.expire(COMPOSITION, MIRBFT_VOTES_TIMER);
  run(all);
  expect(inView1(all)).toEqual([0, 1, 2]);
});
