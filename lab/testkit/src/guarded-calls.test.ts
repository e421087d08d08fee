// The rule `guardedCalls` follows the level at which a version came into force, and not the cluster's level.
import { describeContent } from "@destiny/client/attachments/object";
import { UploadClaims } from "@destiny/client/calls/upload-claims";
import { command } from "@destiny/core/service/calling/checked-function";
import type { CommandContext } from "@destiny/core/service/calling/context";
import { sealed } from "@destiny/core/service/calling/sealed";
import { sealedAttachment } from "@destiny/core/service/calling/sealed-attachment";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { fileStartOf } from "@destiny/core/service/values/declared/file-start";
import { encodeAnnouncement, RESERVE_KIND } from "@destiny/core/wire/attachments";
import { decodeOutcome, type Outcome } from "@destiny/core/wire/clients/reply";
import { toHex } from "@destiny/core/wire/hex";
import { decodeUtf8, encodeUtf8 } from "@destiny/core/wire/utf8";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { keyOf, request, Stage, timed } from "./time/stage.ts";

type Body = (context: CommandContext, argument: unknown) => unknown;
const FILE = { id: keyOf("file"), size: 5, type: "text/plain" };
const textOf = (outcome: Outcome) => (outcome.ok ? decodeUtf8(outcome.result) : outcome.text);
let timestamp = 0;

/** A cluster whose version came into force at this level. */
function start(versionLevel: number, after?: Stage, featureLevel = 10) {
  let body: Body = () => null;
  const service = defineService({
    name: "desk",
    roles: ["clerk"],
    initial: () => ({ kept: [] as unknown[] }),
    attachments: {},
    commands: {
      run: (_, argument, context) => body(context, argument),
      keep: command(sealed("price", z.int()), ({ kept }, price) => kept.push(price)),
      offer: command(sealedAttachment("offer"), () => null),
    },
  }).create();
  const stage = new Stage({ featureLevel, versionLevel }, { service, ...(after && { after }) });
  const execute = (client: string, operation: Uint8Array): Outcome =>
    decodeOutcome(
      stage.execute(...timed(1, request(client, ++timestamp, [operation]))).flat()[0] as Uint8Array,
    );
  const call = (client: string, json: string) =>
    textOf(execute(client, encodeOperation(OperationKind.Command, encodeUtf8(json))));
  const run = (client: string, next: Body, argument = "null") => {
    body = next;
    return call(client, `["run",${argument}]`);
  };
  return { service, stage, execute, call, run };
}

const plan: Body = ({ schedule }) => schedule(1_000, "run");
const cancelGiven: Body = ({ cancel }, id) => cancel(id as string);
const FOREIGN = "names scheduled-1, which another caller has scheduled";

describe("cancel", () => {
  test.each<[string, string, Body]>([
    ["the id", '"scheduled-1"', cancelGiven],
    ["an escape", '"\\u0073cheduled-1"', cancelGiven],
    ["another case", '" SCHEDULED-1"', ({ cancel }, id) => cancel(String(id).trim().toLowerCase())],
    ["a key", '{"scheduled-1":1}', ({ cancel }, ids) => Object.keys(Object(ids)).map(cancel)],
    ["a list that the command empties", '["scheduled-1"]', ({ cancel }, ids) => cancel(Object(ids).pop())],
  ])("a client cancels its own command and not another's, by %s", (_, argument, body) => {
    const { stage, run } = start(10);
    run("ann", plan);
    expect(run("eve", body, argument)).toContain(FOREIGN);
    expect(stage.state.time.scheduled).toBe(1);
    expect(run("ann", body, argument)).toContain("true");
    expect(run("eve", body, argument)).toContain("false");
  });

  test("the service cancels anybody's command by an id of its own, or with anyCaller", () => {
    const { run } = start(10);
    for (const _ of [1, 2]) run("ann", plan);
    expect(run("bob", ({ cancel }) => cancel("scheduled-1"), '"scheduled-12"')).toBe("true");
    expect(run("bob", ({ cancel }, id) => cancel({ id: String(id), anyCaller: true }), '"scheduled-2"')).toBe(
      "true",
    );
  });

  test("a version of level 9 cancels any, and its ids are guarded and valid in the next version", () => {
    const old = start(9);
    for (const _ of [1, 2]) old.run("ann", plan);
    expect(old.run("eve", cancelGiven, '"scheduled-2"')).toBe("true");
    const { run } = start(10, old.stage);
    expect(run("eve", cancelGiven, '"scheduled-1"')).toContain(FOREIGN);
    expect(run("ann", cancelGiven, '"scheduled-1"')).toBe("true");
  });
});

test("an event of a service with roles names its readers, or says anyone", () => {
  const emitting =
    (options?: object): Body =>
    ({ emit }) =>
      emit("told", 1, options as never);
  const { run } = start(10);
  expect(run("ann", emitting())).toContain('pass { readers: [{ role: "clerk" }] }');
  expect(run("ann", emitting({ anyone: true, readers: ["ann"] }))).toContain("the only option");
  expect(run("ann", emitting({ anyone: false }))).toContain("anyone");
  for (const options of [{ anyone: true }, { readers: ["ann"] }])
    expect(run("ann", emitting(options))).toBe("null");
  expect(start(9).run("ann", emitting())).toBe("null");
});

test.each<[string, Body]>([
  ["anyone", ({ emit }) => emit("told", 1, { anyone: true })],
  ["anyCaller", ({ cancel }) => void cancel({ id: "scheduled-1", anyCaller: true })],
])("every version can say %s, once the cluster has level 10", (_, body) => {
  expect(start(9).run("ann", body)).toBe("null");
  expect(start(9, undefined, 9).run("ann", body)).toMatch(/^(emit|cancel): /);
});

test("only a version of level 9 keeps an unchecked sealed value", () => {
  const label = {
    name: "price",
    entry: "7",
    writer: toHex(keyOf("ann")),
    readers: [{ organisation: "acme" }],
  };
  const json = JSON.stringify(["keep", { ...label, sealed: fileStartOf(label as never) }]);
  expect(start(9).call("ann", json)).toBe("1");
  expect(start(10).call("ann", json)).toContain("has not checked");
});

describe("uploads", () => {
  test("replicas refuse one that does not state its kind, whatever its client knows", () => {
    const { execute, stage } = start(10);
    for (const operation of [encodeAnnouncement(FILE), encodeAnnouncement(FILE, RESERVE_KIND)])
      expect(textOf(execute("ann", operation))).toContain("must say which kind it is");
    expect(stage.state.attachments?.totals.uploads).toBe(0);
    expect(execute("ann", encodeAnnouncement({ ...FILE, statesKind: true })).ok).toBe(true);
    expect(stage.state.attachments?.get(FILE.id)?.type).toBe(FILE.type);
  });

  test("a version of level 9 asks for no kind, and takes the mark for an invalid type", () => {
    const { execute } = start(9);
    expect(textOf(execute("ann", encodeAnnouncement({ ...FILE, statesKind: true })))).toContain(
      "must be a media type",
    );
    expect(execute("ann", encodeAnnouncement(FILE)).ok).toBe(true);
  });

  test.each([
    [9, 2],
    [10, 3],
  ])(
    "a client sends the mark only after replicas have asked for it (level %i)",
    async (level, operations) => {
      const { execute } = start(level);
      const sent: Uint8Array[] = [];
      const claims = new UploadClaims(keyOf("ann"), async (operation) => {
        sent.push(operation);
        return execute("ann", operation);
      });
      const claim = async (statesKind: boolean) =>
        claims.claim(await describeContent([Uint8Array.of(1)]), FILE.type, { timeoutMillis: 1, statesKind });
      await claim(true);
      await claim(true);
      expect(sent).toHaveLength(operations);
      expect(await claim(false).then(() => "", String)).toMatch(level === 9 ? /^$/ : /which kind it is/);
      expect(sent).toHaveLength(operations + 1);
    },
  );

  test("a command without a schema takes any upload only at level 9", () => {
    const argument = JSON.stringify({ attachment: toHex(FILE.id), size: 5, type: FILE.type });
    expect(start(9).run("ann", () => null, argument)).toContain("was not uploaded");
    expect(start(10).run("ann", () => null, argument)).toContain("takes only what it declares");
    const { service } = start(10);
    expect(service.describe?.(10)).toMatchObject({ uploads: [{ sealed: "offer" }], needsUploadKind: true });
    for (const described of [service.describe?.(9), service.describe?.()])
      expect(Object.keys(described ?? {})).toEqual(["name", "version", "functions", "events", "roles"]);
  });
});
