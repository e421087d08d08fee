import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, test } from "vitest";
import { readNextEpoch } from "./later-level.ts";

const LATER_LEVEL = NEWEST_FEATURE_LEVEL + 1;
const { genesis } = await makeCluster({ schemes: { commits: "list", replies: "list" } });
const running: Genesis = { ...genesis, service: { name: "s", version: "1" }, programDigest: "a".repeat(64) };

function read(next: unknown, featureLevel = LATER_LEVEL): Genesis {
  const description = { client: { epoch: 1, featureLevel }, genesis: next };
  return readNextEpoch(encodeJson(JSON.parse(JSON.stringify(description))), running);
}

const raised = { ...running, epoch: 1, parameters: { ...running.parameters, featureLevel: LATER_LEVEL } };

test.each([
  ["unknown members", { ...running, more: 1, service: { ...running.service, since: 9 } }],
  ["another form of known members", { ...running, format: 99, admission: { type: "new" }, replicas: 3 }],
  [
    "other parameters and another digest",
    { ...running, parameters: { more: 1 }, programDigest: "b".repeat(64) },
  ],
  ["no service and no parameters", { ...running, service: undefined, parameters: undefined }],
])("a raise with %s leaves the running version as it is", (_, next) => {
  expect(read(next)).toEqual(raised);
});

test("what a later description changes in a known form counts", () => {
  const admission = { type: "anyone", removed: ["c".repeat(64)] };
  const version = { service: { name: "s", version: "2" }, programDigest: "b".repeat(64) };
  const parameters = { ...raised.parameters, eventsKept: 7 };
  const next = {
    ...version,
    admission: { ...admission, more: 1 },
    parameters: { ...parameters, pipeline: "?" },
  };
  expect(read({ ...running, ...next })).toEqual({ ...raised, ...version, admission, parameters });
});

test("a description of a known level is read strictly", () => {
  expect(() => read({ ...running, more: 1 }, NEWEST_FEATURE_LEVEL)).toThrow("more");
});
