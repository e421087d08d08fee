// A description needs the signatures of f + 1 replicas, which may run two releases during an upgrade.
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { scope, type } from "arktype";
import { scope as scope2, type as type2 } from "arktype-2";
import * as v from "valibot";
import { expect, test } from "vitest";
import { z } from "zod";
import { CURRENT, releasedBuild } from "../support/releases/released-builds.ts";

const VERSION_8 = "168788f";

type Library = typeof import("destiny");
type Descriptions = typeof import("@destiny/node/host/setup/description-source");

function schemasOf({ attachment, sealed, sealedAttachment }: Library) {
  const Price = sealed("price", z.int());
  const Lot = z.object({ price: z.optional(Price), note: z.string() });
  const Tree: z.ZodType = z.object({ price: Price, parts: z.lazy(() => z.array(Tree)) });
  const VTree: v.GenericSchema = v.object({ price: Price, parts: v.array(v.lazy(() => VTree)) });
  return {
    whole: Price,
    files: z.object({ plain: attachment(), hidden: sealedAttachment("plan") }),
    union: z.union([z.literal(0), Lot, z.record(z.string(), Lot), z.tuple([Lot])]),
    converted: Lot.transform((lot) => lot).pipe(z.any()),
    tree: Tree,
    valibot: v.object({ lots: v.array(v.object({ price: v.nullable(Price) })), tree: VTree }),
    arkType2: type2({ price: Price, "lots?": type2({ "price?": Price }).array(), lot: Lot }),
    arkTree2: scope2({ tree: { "price?": type2(Price), parts: "tree[]" } }).export().tree,
    arkType3: type({ price: Price, "lots?": type({ "price?": Price }).array(), lot: Lot }),
    arkTree3: scope({ tree: { "price?": type(Price), parts: "tree[]" } }).export().tree,
  };
}

/** ArkType numbers the parts of recursive schemas throughout a process, and this process has both releases. */
function textOf(answer: Uint8Array): string {
  return String(Buffer.from(answer)).replaceAll(/(intersection|morph)\d+/g, "$1");
}

/** For each schema, the answers that a replica of this checkout certifies for a service with that schema. */
async function answersOf(checkout: string, featureLevel: number): Promise<Record<string, string[]>> {
  const load = (path: string) => import(pathToFileURL(join(checkout, "packages", path)).href);
  const library: Library = await load("destiny/dist/index.js");
  const descriptions: Descriptions = await load("node/dist/host/setup/description-source.js");
  const genesis = { epoch: 0, parameters: { featureLevel } } as Parameters<
    Descriptions["withDescription"]
  >[1];
  const answers = Object.entries(schemasOf(library)).map(([name, schema]) => {
    const commands = { bid: library.command(schema, () => 1) };
    const definition = { name, rules: "0.7", initial: () => ({}), attachments: {}, commands } as const;
    const options: Parameters<Descriptions["withDescription"]>[0] = {
      service: library.defineService(definition).create(),
    };
    const { readSources = [] } = descriptions.withDescription(options, genesis);
    const question = descriptions.descriptionQuestion(0);
    return [name, readSources.map((source) => textOf(source.answer(question) as Uint8Array))];
  });
  return Object.fromEntries(answers);
}

test("at level 8, a replica certifies the same descriptions as a replica of 0.8.0", async () => {
  const released = await answersOf(await releasedBuild(VERSION_8), 8);
  expect(released["arkType2"]).toEqual(Array(2).fill(expect.stringContaining('"path":["price"]')));
  expect(await answersOf(CURRENT, 8)).toEqual(released);
});

test("at level 9, the descriptions have the sealed places of every schema", async () => {
  for (const [name, answers] of Object.entries(await answersOf(CURRENT, 9)))
    expect(answers, name).toEqual(Array(2).fill(expect.stringContaining('"sealed":[{')));
});
