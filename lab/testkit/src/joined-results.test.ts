// The results of a bundle are hashed as one, if the level and the client's session allow it.
import { drawSession } from "@destiny/client/links/client-identity";
import { claimOf, replyFromJson, replyToJson } from "@destiny/client/proofs/reply-json";
import { toVerifiedReply } from "@destiny/client/proofs/verified-reply";
import { present } from "@destiny/core/kernel/invariant";
import { Random } from "@destiny/core/kernel/random";
import { LateProofs } from "@destiny/core/replica/replies/late-proofs";
import { proven } from "@destiny/core/replica/replies/replies";
import type { ExecutionClaim } from "@destiny/core/wire/claim";
import { clientIdOf, SESSION_BYTES, SIGNING_PREFIX } from "@destiny/core/wire/clients/client-id";
import { decodeReplicaMessage, encodeReplicaMessage } from "@destiny/core/wire/clients/client-protocol";
import { type ProvenReply, requestLeaf, rootOfReply } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { encodeBatch } from "@destiny/core/wire/peers/batch";
import { ExecProof } from "@destiny/core/wire/peers/messages";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { expect, test } from "vitest";
import { diaryCommands } from "./time/diary.ts";
import { keyOf, request, Stage } from "./time/stage.ts";

const KEY = keyOf("alice");
const NEW = clientIdOf(KEY, drawSession(0));
const OF_0_9 = KEY + SIGNING_PREFIX.padEnd(SESSION_BYTES, "r");

/** Returns the root over the results. */
function execute(stage: Stage, seq: number, ...requests: Request[]): string {
  const delivery = { seq, entry: 0, coordinator: 0, value: encodeBatch(requests, digestOf) };
  return present(stage.state.executor.execute(delivery), "an execution").root;
}

/** A kept reply, as its client gets it. */
function replyOf(stage: Stage, client: string, timestamp: number): ProvenReply {
  const kept = present(stage.state.clients.reply(client, timestamp), "a kept reply");
  const proof = new ExecProof({ ...kept, root: KEY, aggregate: new Uint8Array(48) });
  return decodeReplicaMessage(encodeReplicaMessage(proven(client, kept, proof))) as ProvenReply;
}

/** The root that a replica signs when the client asks for a proof again. */
function lateRootOf(stage: Stage, client: string, timestamp: number): string | undefined {
  const claims: ExecutionClaim[] = [];
  const jobs = { certify: (claim: ExecutionClaim) => void claims.push(claim) };
  const late = new LateProofs({ hash: digestOf, jobs } as never, {} as never);
  late.ask(client, present(stage.state.clients.reply(client, timestamp), "a kept reply"), true);
  return claims[0]?.root;
}

test.each([
  { who: "this library", client: NEW, featureLevel: 10, calls: 3, isJoined: true },
  { who: "this library", client: NEW, featureLevel: 10, calls: 1, isJoined: undefined },
  { who: "this library", client: NEW, featureLevel: 9, calls: 3, isJoined: undefined },
  { who: "0.9.0", client: OF_0_9, featureLevel: 10, calls: 3, isJoined: undefined },
  { who: "a key without a session", client: KEY, featureLevel: 10, calls: 3, isJoined: undefined },
])("$calls calls of $who at level $featureLevel are joined: $isJoined", ({ client, ...each }) => {
  const stage = new Stage({ featureLevel: each.featureLevel });
  const asked = request(client, 1, diaryCommands(..."abc".slice(0, each.calls)));
  const root = execute(stage, 1, request("bob", 1, diaryCommands("x", "y")), asked);
  const reply = replyOf(stage, client, 1);
  expect([reply.isJoined, reply.index, rootOfReply(reply, digestOf)]).toEqual([each.isJoined, 1, root]);
  // A replica that lies about the form has no certificate for the resulting root.
  const lie = { ...reply, isJoined: reply.isJoined ? undefined : true } as const;
  expect(rootOfReply(lie, digestOf)).not.toBe(root);
});

test("a repeated request keeps the form of its execution, across the raise and a restart", () => {
  const old = new Stage({ featureLevel: 9 });
  const first = execute(old, 1, request(NEW, 1, diaryCommands("a", "b")));
  const raised = new Stage({ featureLevel: 10 }, { after: old, epoch: { number: 1, slotsBefore: 1 } });
  const second = execute(raised, 2, request(NEW, 2, diaryCommands("c", "d")));
  const restarted = new Stage({ featureLevel: 10 }, { after: raised });

  const replies = [1, 2].map((timestamp) => replyOf(restarted, NEW, timestamp));
  expect(replies.map(({ isJoined }) => isJoined)).toEqual([undefined, true]);
  expect(replies.map((reply) => rootOfReply(reply, digestOf))).toEqual([first, second]);
  expect([1, 2].map((timestamp) => lateRootOf(restarted, NEW, timestamp))).toEqual([first, second]);
});

test("a saved proof of joined results leads to its root", () => {
  const stage = new Stage({ featureLevel: 10 });
  const root = execute(stage, 1, request(NEW, 1, diaryCommands("a", "b")));
  const reply = replyOf(stage, NEW, 1);
  const saved = JSON.stringify(replyToJson(toVerifiedReply(reply, { ...reply, root })));
  const read = replyFromJson(JSON.parse(saved));
  expect(rootOfReply(claimOf(read, present(read.proof, "a proof")), digestOf)).toBe(root);
});

test("two leaves are equal only for the same form, request and results, wherever the results are divided", () => {
  const random = new Random(1);
  const contents = new Map<string, string>();
  for (let round = 0; round < 5_000; round += 1) {
    const results = Array.from({ length: 1 + random.below(3) }, () =>
      Uint8Array.from({ length: random.below(3) }, () => random.below(2)),
    );
    const asked = {
      client: random.below(2) === 0 ? NEW : OF_0_9,
      timestamp: random.below(2),
      digest: keyOf(`${random.below(2)}`),
    };
    const isJoined = random.below(2) === 0;
    contents.set(JSON.stringify([asked, results, isJoined]), requestLeaf(asked, results, digestOf, isJoined));
  }
  expect(new Set(contents.values()).size).toBe(contents.size);
});

test("joined results need one hash", () => {
  let hashes = 0;
  const counting = (bytes: Uint8Array): string => {
    hashes += 1;
    return digestOf(bytes);
  };
  requestLeaf({ client: NEW, timestamp: 1, digest: KEY }, diaryCommands(..."abcdefgh"), counting, true);
  expect(hashes).toBe(1);
});
