// The tests that every built-in agreement passes, for the protocol in two-step.ts:
//
//   node suites.ts
import { test } from "node:test";
import { agreementSuite, MessageKind, viewChangeSuite } from "destiny/lab";
import twoStep, { Kind } from "./two-step.ts";

// The suites lose and forge messages, so they must know which message has which role.
const proposal = MessageKind.PrePrepare;
const tests = [
  ...agreementSuite(twoStep, { proposal, vote: Kind.Accept, certificate: Kind.Decided, unordered: true }),
  ...viewChangeSuite(twoStep, {
    proposal,
    votes: [Kind.Accept],
    decisions: [Kind.Accept, Kind.Decided],
    newView: MessageKind.PbftNewView,
  }),
];

for (const { name, run } of tests) test(name, run);
