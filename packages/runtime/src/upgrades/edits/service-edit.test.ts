import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { joinPages } from "@destiny/core/service/storage/snapshot-pages";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { Convertible, pagesOf } from "@destiny/core/service/versions/convertible";
import { loadReplicaConfiguration } from "@destiny/node/configuration/replica-configuration";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { beforeAll, expect, test, vi } from "vitest";
import type { EpochTerms } from "../../program/epoch-terms.ts";
import { ApprovedCode } from "../approval/approved-code.ts";
import { ServiceEdit } from "./service-edit.ts";

const plain = (state: object, more: object = {}) =>
  defineService({ name: "s", initial: () => state, commands: {}, ...more });
const collected = (name: string) =>
  defineService({ name: "s", collections: { [name]: collection() }, commands: {} });
let epoch: EpochTerms;

beforeAll(async () => {
  const { genesis } = loadReplicaConfiguration((await makeCluster({})).replicaDirectories[0] ?? "");
  epoch = { ...genesis, service: { name: "s", version: "1" } };
});

test("an edit of initial adds new fields at any depth, and neither resets stored fields nor restores deleted ones", () => {
  const before = plain({ kept: 0, deleted: 0, inner: {}, gone: {}, list: [] });
  const after = plain({
    kept: 1,
    deleted: 0,
    inner: { added: 1 },
    gone: { added: 1 },
    list: [1],
    set: 1,
    added: [],
  });
  const stored = { kept: 9, inner: {}, list: [], set: 9 };
  const data = new Convertible(plain(stored).create(), [before], true);
  const state = (): unknown => decodeJson(joinPages(pagesOf(data.service.state)));
  const edit = new ServiceEdit(before, after, epoch);

  expect([edit.tryOn(data), state()]).toEqual([null, stored]);
  expect([edit.applyTo(data), state()]).toEqual([null, { ...stored, inner: { added: 1 }, added: [] }]);
});

test.each([
  ["another name", plain({}, { name: "t" }), 'cannot be renamed to "t"'],
  ["collections", collected("c"), "raise version and write convert"],
  ["a named version without previous", plain({}, { version: "b" }), "name that definition as previous"],
  ["a version that is too high", plain({}, { version: 3 }), "raise it by one"],
  ["an async command", plain({}, { commands: { wait: async () => 1 } }), "async functions (wait)"],
])("an edit that gives a plain service %s is refused with its cause", (_, edited, cause) => {
  expect(() => new ServiceEdit(plain({}), edited, epoch)).toThrow(cause);
});

test("an edit to a later version tags the scheduled commands", () => {
  const before = plain({});
  const after = plain({}, { version: 2, previous: before });
  const data = new Convertible(before.create(), [before], true);
  const rewrite = vi.fn();

  expect(new ServiceEdit(before, after, epoch).applyTo(data, { commands: () => [], rewrite })).toBeNull();
  expect(rewrite).toHaveBeenCalled();
});

test("an edit that renames a collection gets a note on each name", () => {
  expect(new ServiceEdit(collected("a"), collected("b"), epoch).notes.join()).toMatch(
    /b is new.*a stay stored/,
  );
});

test("edited code opens an epoch that names another digest only in development", () => {
  const code = { loadedDigest: () => "edited", mayDiffer: false };
  const open = (isDevelopment: boolean) => () =>
    new ApprovedCode(code, plain({}), () => undefined, isDevelopment).open({
      ...epoch,
      programDigest: "approved",
    });
  expect(open(true)).not.toThrow();
  expect(open(false)).toThrow("the administrators approved");
});
