import { VOTE } from "@destiny/core/wire/peers/common-codecs";
import { Vote } from "@destiny/core/wire/peers/messages";
import { addMessages } from "@destiny/protocols/frames";
import { digest, parcel, trippedBy } from "@destiny/testkit/oracles/test-bed";
import { expect, test } from "vitest";
import { adviceOnDecisions, OwnProofs } from "./own-proofs.ts";
import { VoteLedger } from "./vote-ledger.ts";

const A = digest("a");
const B = digest("b");
const ACCEPT = 200;
const DECIDED = 201;
const TABLE = {
  [ACCEPT]: { name: "Accept", ...VOTE },
  [DECIDED]: { name: "Decided", ...VOTE, log: "proof" },
} as const;
addMessages(TABLE);

function vote(kind: number, about: string, view = 0): Vote {
  return new Vote({ kind, view, seq: 5, digest: about, share: new Uint8Array(0) });
}

test("a protocol that counts votes has decided what a replica logs and then executes", () => {
  const votes = new VoteLedger(4, 3);
  const oracle = new OwnProofs({ n: 4, faulty: new Set([3]), votes, quorum: 3, vouched: 2, stable: 3 });
  const execute = (replica: number, message: Vote): void => {
    oracle.asked(replica, { type: "note", record: { instance: 0, seq: 5, message } });
    oracle.executed(replica, 0, 5);
  };
  oracle.sent(parcel(1, 0, vote(ACCEPT, A, 2)));
  oracle.sent(parcel(3, 0, vote(ACCEPT, A, 9)));
  oracle.sent(parcel(1, 0, vote(DECIDED, B)));
  execute(0, vote(ACCEPT, B));
  expect(votes.certifiedIn(0)).toEqual([]);

  execute(0, vote(DECIDED, A));
  expect(votes.certifiedIn(0)).toEqual([{ seq: 5, view: 2, digest: A }]);
  expect(trippedBy(() => execute(1, vote(DECIDED, B)))).toBe("S2 one certified value");
});

test("only a user's protocol gets advice on how the checker learns of decisions", () => {
  expect(adviceOnDecisions(TABLE)).toContain('log: "proof"');
  expect(adviceOnDecisions({ 3: TABLE[ACCEPT] })).toBe("");
});
