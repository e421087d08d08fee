import { makeSurvey } from "@destiny/testkit/node/drafts";
import { expect, test } from "vitest";
import { z } from "zod";
import type { Genesis } from "./genesis.ts";
import { keysIn, keysOver } from "./key-list.ts";
import { genesisShape } from "./shape.ts";

type Schema = z.core.JSONSchema.JSONSchema;

/** The texts of a description that give no key a right. `key` stands for the names in a record. */
const WITHOUT_KEYS = [
  /^(identity|name|protocol|programDigest|founding|foundingDigest)$/,
  /^(start\.(state|exportedFrom)|service\.(name|version)|protocolFile\.digest)$/,
  /^replicas\.((mesh|client|http|status)\.host|certificate\.pem)$/,
  /^schemes\.\w+\.members\.proof$/,
  /^(admission\.names\.value|admission\.issuers\.key|organisations\.name|sealingKeys\.organisation)$/,
  /^access\.(read|write)$/,
  // Accounts of the quota, which admit nobody.
  /^parameters\.shares\.key$/,
  // checkGenesis demands that other fields have these keys.
  /^(auditorServers\.key|organisations\.keys)$/,
];

/** A value with every field of the schema, and with its own path as each text. `variant` chooses in unions. */
function sampleOf(schema: Schema, path: string, variant: number, texts: Set<string>): unknown {
  const below = (part: unknown, name = ""): unknown =>
    sampleOf(part as Schema, [path, name].filter(Boolean).join("."), variant, texts);
  const choices = (schema.anyOf ?? schema.oneOf)?.filter(({ type }) => type !== "null");
  if (choices) return below(choices[variant % choices.length]);
  if (schema.const !== undefined || schema.enum) return schema.const ?? schema.enum?.[0];
  if (["integer", "number", "boolean"].includes(`${schema.type}`)) return 0;
  if (schema.type === "array") return [below(schema.items)];
  if (schema.properties)
    return Object.fromEntries(
      Object.entries(schema.properties).map(([name, part]) => [name, below(part, name)]),
    );
  if (schema.type === "object")
    return { [`${below(schema.propertyNames, "key")}`]: below(schema.additionalProperties, "value") };
  texts.add(path);
  return path;
}

/** The paths of the texts that are neither in the list nor known to be no keys. */
function overlooked(shape: z.ZodType): string[] {
  const schema = z.toJSONSchema(shape, { unrepresentable: "any", io: "input" });
  // Six variants reach each member of every union of up to six.
  const missing = [0, 1, 2, 3, 4, 5].flatMap((variant) => {
    const texts = new Set<string>();
    for (const { key } of keysIn(sampleOf(schema, "", variant, texts) as Genesis)) texts.delete(key);
    return [...texts].filter((path) => !WITHOUT_KEYS.some((pattern) => pattern.test(path)));
  });
  return [...new Set(missing)];
}

test("every text in the schema of a description is in the list of keys, or is known to be no key", () => {
  expect(overlooked(genesisShape)).toEqual([]);
});

test("a new field with keys is noticed", () => {
  const extended = (genesisShape as unknown as z.ZodObject).extend({
    notaries: z.array(z.object({ key: z.string() })).optional(),
    backups: z.record(z.string(), z.int()),
  });
  expect(overlooked(extended)).toEqual(["notaries.key", "backups.key"]);
});

test("the past has each key's last owner, and the epoch that ended it", async () => {
  const { current } = await makeSurvey();
  const epochs: Genesis[] = [
    { ...current, admission: { type: "list", clients: ["a", "b"], names: { a: "acme" } } },
    { ...current, epoch: 1, admission: { type: "list", clients: [] } },
    { ...current, epoch: 2, admission: { type: "anyone", removed: ["a"] } },
  ];
  expect(keysOver(epochs).filter(({ kind }) => kind === "client")).toEqual([
    { kind: "client", key: "a", owner: "acme", isInForce: false, endedIn: 1 },
    { kind: "client", key: "b", isInForce: true },
  ]);
});
