import { COMMON_MESSAGES } from "@destiny/core/wire/peers/common-messages";
import { openProfile } from "@destiny/experiments/profiles/open-profile";
import { ALL_PROTOCOLS } from "@destiny/protocols/catalogue";
import { SERVED_KINDS, STATE_KINDS } from "@destiny/protocols/frames";
import { priceList } from "@destiny/simulator/machine/tariff";
import { expect, test } from "vitest";
import {
  type AgreementProtocol,
  agreementSuite,
  check,
  defineProtocol,
  MessageKind,
  OWN_MESSAGE_KINDS,
  PROPOSAL,
  type ProtocolDefinition,
  pbft,
  protocolSuite,
  simulate,
  single,
  VOTE,
} from "./lab.ts";

const PBFT = pbft({ authentication: "mac" });
const LIGHT = { seconds: 0.5, clients: 2, batch: 1, wan: "uniform:20" };
const WORDS = {
  proposal: MessageKind.PrePrepare,
  vote: MessageKind.PbftCommit,
  certificate: MessageKind.PbftEvidence,
  claims: true,
};

function withMessages(messages: object): AgreementProtocol {
  return { ...PBFT, messages: { ...PBFT.messages, ...messages } };
}

test("no built-in message has a number of the users", () => {
  const tables = [COMMON_MESSAGES, ...ALL_PROTOCOLS.map(({ ordering }) => ordering.messages)];
  const kinds = tables.flatMap((table) => Object.keys(table).map(Number));
  expect(Math.max(...kinds)).toBeLessThan(OWN_MESSAGE_KINDS.first);
});

test.each([
  [{ name: "destiny", agreement: PBFT }, /"destiny" is taken/],
  [{ name: "My Protocol", agreement: PBFT }, /small letters/],
  [{ name: "a" }, /either an agreement or an ordering/],
  [{ name: "a", agreement: PBFT, fault: "hybrid" }, /"fault".*faults/],
  [{ name: "a", agreement: PBFT, faults: () => 3 }, /returns a FaultModel/],
  [{ name: "a", agreement: { ...PBFT, checks: undefined } }, /lacks checks\(\)/],
  [
    { name: "a", agreement: withMessages({ 3: { name: "Mine", ...VOTE } }) },
    /taken by Commit: choose a number from 192/,
  ],
  [{ name: "a", agreement: withMessages({ 256: { name: "Mine", ...VOTE } }) }, /from 192 to 255/],
  [{ name: "a", agreement: withMessages({ 192: { name: "Commit", ...VOTE } }) }, /Commit, is taken/],
  [{ name: "a", agreement: withMessages({ 192: { name: "Mine" } }) }, /lacks write\(\), read\(\)/],
  [
    { name: "a", agreement: withMessages({ 192: { name: "Mine", ...VOTE, costsLike: "X" } }) },
    /no built-in message/,
  ],
])("a mistake in a definition is named: %#", (definition, cause) => {
  expect(() => defineProtocol(definition as ProtocolDefinition)).toThrow(cause);
});

test("PBFT as one's own protocol has the traces of the built-in protocols, alone and under DQBFT", () => {
  const mine = defineProtocol({ name: "mine", agreement: PBFT, macs: true });
  expect(simulate(mine, LIGHT)).toEqual(simulate("single-pbft", LIGHT));
  expect(simulate(mine, { ...LIGHT, compose: "dqbft" })).toEqual(simulate("dqpbft", LIGHT));
  const whole = defineProtocol({ name: "whole", ordering: single(PBFT) });
  expect(simulate(whole, LIGHT).executed).toBeGreaterThan(0);
  expect(() => simulate(whole, { compose: "dqbft" })).toThrow(/whole protocol/);
});

test("the log learns of a user's messages, and a second protocol cannot have their numbers", () => {
  const kept = {
    250: { name: "Proof", ...VOTE, log: "proof" },
    251: { name: "Kept", ...VOTE, log: "state" },
  };
  simulate(defineProtocol({ name: "first", agreement: withMessages(kept) }), LIGHT);
  expect([SERVED_KINDS.at(-1), STATE_KINDS.at(-1)]).toEqual([250, 251]);
  const second = defineProtocol({
    name: "second",
    agreement: withMessages({ 250: { name: "Other", ...VOTE } }),
  });
  expect(() => simulate(second, LIGHT)).toThrow(/250 of the message Other is taken by the message Proof/);
});

test("the suites fail a protocol that ignores its peers", () => {
  const create: AgreementProtocol["create"] = (context) =>
    Object.assign(PBFT.create(context), { receive: () => undefined });
  const deaf = defineProtocol({ name: "deaf", agreement: { ...PBFT, create } });
  const mine = defineProtocol({ name: "mine", agreement: PBFT });
  expect(agreementSuite(mine, WORDS)[0]?.run).not.toThrow();
  expect(agreementSuite(deaf, WORDS)[0]?.run).toThrow();
  expect(protocolSuite(mine)[0]?.run).not.toThrow();
  expect(protocolSuite(deaf)[0]?.run).toThrow(/no command was answered/);
  expect(() => agreementSuite(mine, { ...WORDS, vote: 222 })).toThrow(/"vote" must name messages of mine/);
  expect(() => check(mine, { seeds: { first: 2, last: 1 } })).toThrow(/range/);
});

test("under a profile with prices by name, a user's proposal pays for its bytes, and another message does not", () => {
  const priced = { 240: { name: "Offer", ...PROPOSAL, roles: ["proposal"] }, 241: { name: "Nod", ...VOTE } };
  simulate(defineProtocol({ name: "priced", agreement: withMessages(priced) }), LIGHT);
  const modern = openProfile("modern");
  const byName = { ...modern.receive, PrePrepare: { loop: { nanosPerByte: 1 }, source: "a test" } };
  const { receive } = priceList({ ...modern, receive: byName }, true);
  expect(receive[240]).toBe(receive[MessageKind.PrePrepare]);
  expect(receive[241]).not.toBe(receive[MessageKind.PrePrepare]);
});
