// Results of several operations.
import { hash as hashWith } from "node:crypto";
import { expect, test } from "vitest";
import { collection } from "../../../service/collections/collection.ts";
import { defineService } from "../../../service/defining/define-service.ts";
import { encodeOperation, OperationKind } from "../../../service/interface/operation.ts";
import { decodeJson, encodeJson, type Json } from "../../../service/values/canonical-json.ts";
import { joinedDigest } from "../../../wire/clients/joined-digest.ts";
import { decodeOutcome } from "../../../wire/clients/reply.ts";
import type { Caller } from "../../execution/invocation/caller-reads.ts";
import { OperationRunner } from "../../execution/operation-runner.ts";
import { type SharedResult, SharedResults, subjectOf } from "./shared-results.ts";

const hash = (bytes: Uint8Array): string => hashWith("sha256", bytes, "binary");
const ANN = "a".repeat(32);
const BOB = "b".repeat(32);

const board = defineService({
  name: "board",
  rules: "0.7",
  collections: { items: collection<string>() },
  commands: { set: ({ items }, [key, value]: [string, string]) => void items.set(key, value) },
  queries: {
    get: ({ items }, key: string) => items.get(key) ?? null,
    mine: (_, __, { caller }) => caller.slice(0, 2),
    large: (_, number: number) => `${number}`.padEnd(220_000),
    costly: ({ items }, number: number) => {
      for (let key = 0; key < 4_000; key += 1) items.get(`${key}`);
      return number;
    },
  },
});

function bed() {
  const service = board.create();
  const parameters = { featureLevel: 9 };
  service.state.setFeatureLevel?.(parameters.featureLevel);
  const counts = { runs: 0, outdated: 0 };
  const runner = new OperationRunner({ service, hash, parameters, onCall: () => void counts.runs++ });
  const results = new SharedResults({ service, hash, runner, parameters });
  const follower = { onOutdated: () => void counts.outdated++ };
  const follow = (calls: Json[], client = ANN): SharedResult => {
    const operations = calls.map((call) => encodeOperation(OperationKind.Query, encodeJson(call)));
    const query = { client, operations, subject: subjectOf(operations, hash) };
    const result = results.resultFor(query, runner.callerOf(client) as Caller);
    result.followers.add(follower);
    results.settle(result);
    return result;
  };
  const set = (key: string, value: string): void => {
    const occasion = { caller: ANN, origin: null, isScheduled: false, seq: 1, entry: 0, time: null };
    runner.runOne(encodeOperation(OperationKind.Command, encodeJson(["set", [key, value]])), occasion, 0);
    results.onExecuted();
    counts.runs = 0;
  };
  return { counts, results, follower, follow, set };
}

const gets = (keys: string): Json[] => [...keys].map((key) => ["get", key]);
const valuesOf = ({ pieces }: SharedResult): unknown[] =>
  pieces
    .map(({ bytes }) => decodeOutcome(bytes))
    .map((each) => (each.ok ? decodeJson(each.result) : each.text));

test("a result is outdated once when any piece is, and only changed pieces run again", () => {
  const { counts, follow, set } = bed();
  follow(gets("abc"));
  set("d", "0");
  expect(counts.outdated).toBe(0);
  set("b", "1");
  set("c", "2");
  expect(counts.outdated).toBe(1);
  const result = follow(gets("abc"));
  expect([valuesOf(result), counts.runs]).toEqual([[null, "1", "2"], 2]);
  const digests = result.pieces.map(({ bytes }) => hash(bytes));
  expect(result.digest).toBe(joinedDigest(digests, hash));
});

test("callers share the pieces that have not read the caller", () => {
  const { counts, follow } = bed();
  const [ann, bob] = [ANN, BOB].map((client) => follow([["get", "a"], ["mine"]], client));
  expect(counts.runs).toBe(3);
  expect(ann?.name).not.toBe(bob?.name);
  expect(ann?.digest).not.toBe(bob?.digest);
});

test("a result follows its pieces beyond the cache, and no longer than it is followed", () => {
  const { counts, results, follower, follow, set } = bed();
  const [kept, released] = [follow(gets("ab")), follow(gets("cd"))];
  results.onCheckpoint();
  expect(kept.pieces.map(({ bytes }) => bytes.length)).toEqual([0, 0]);
  results.release(released, follower);
  expect(released.sources?.map(({ followers }) => followers.size)).toEqual([0, 0]);
  set("b", "1");
  expect(counts.outdated).toBe(1);
});

test.each(["large", "costly"])("%s operations end at the limits, whatever the cache has", (name) => {
  const { counts, follow } = bed();
  const calls = Array.from({ length: 60 }, (_, number) => [name, number]);
  const first = follow(calls);
  expect(counts.runs).toBeLessThan(40);
  expect(valuesOf(first).at(-1)).toMatch("the pages of a live list may have");
  expect(follow(calls).digest).toBe(first.digest);
});

test("no single operation has the subject of several", () => {
  const operations = [Uint8Array.of(1), Uint8Array.of(2)];
  const posing = Buffer.from(operations.map(hash).join(""), "binary");
  expect(subjectOf([posing], hash)).not.toBe(subjectOf(operations, hash));
});
