import { expect, test } from "vitest";
import { describeModuleDifference } from "./module-difference.ts";
import { digestOfModules } from "./modules-digest.ts";
import { outlineOf } from "./outline.ts";
import type { ProgramModule } from "./program-module.ts";
import { joinPrograms, programsIn } from "./succession.ts";
import { hasDigest, versionDigestOf } from "./version-digest.ts";
import { decodeVersion, encodeVersion } from "./version-file.ts";

const SHOP = { name: "shop", version: "1" };

function moduleAt(
  path: string,
  content: string,
  imports = {},
  exports: string[] | null = null,
): ProgramModule {
  return { path, content, imports, exports };
}

function program({
  home = "/app",
  money = "/app/node_modules/money",
  end = "\n",
  fee = 1,
} = {}): ProgramModule[] {
  return [
    moduleAt(`${home}/service/shop.ts`, `shop${end}`, {
      "import ../fee.ts": `${home}/fee.ts`,
      "import money": `${money}/main.js`,
    }),
    moduleAt(`${home}/fee.ts`, `${fee} \xE4${end}`),
    moduleAt(`${money}/main.js`, "\xC3\xA4", { [`require ${money}/rates.json`]: `${money}/rates.json` }, [
      "round",
    ]),
    moduleAt(`${money}/rates.json`, "{}", {}, []),
  ];
}

const decoded = (modules: readonly ProgramModule[]) =>
  decodeVersion(encodeVersion(SHOP, modules), "shop.json");

test("a version file is the same for all paths, line ends and layouts of packages", () => {
  const text = encodeVersion(SHOP, program());
  for (const money of ["/b/packages/money", "/b/node_modules/.pnpm/money@1/node_modules/money"])
    expect(encodeVersion(SHOP, program({ home: "/b", money, end: "\r\n" }))).toBe(text);
  const { modules, digest } = decodeVersion(text.replaceAll("\n", "\r\n"), "shop.json");
  expect(modules.map(({ content }) => content)).toEqual(program().map(({ content }) => content));
  expect(encodeVersion(SHOP, modules)).toBe(text);
  expect(digest).toMatchInlineSnapshot(`"af8918c6947c1baf47dfa215ce9faf7a7e233091980346bdf9d388f5d1f38096"`);
});

test("a version file also has the digest of its modules, which a stored epoch may name", () => {
  const { modules } = decoded(program());
  const stored = digestOfModules(program());
  expect([hasDigest(modules, stored), hasDigest(program({ fee: 2 }), stored)]).toEqual([true, false]);
});

test.each([
  ["a source", '"shop\\n"', '"stop\\n"'],
  ["a language", '"language": "ts"', '"language": "js"'],
  ["the kind of a module", '"exports": null', '"exports": []'],
  ["an exported name", '"round"', '"floor"'],
  ["the name of an import", "import money", "import destiny"],
  ["the target of an import", '"import money": 2', '"import money": 9'],
  ["the format", "destiny version 1", "destiny version 2"],
])("a file is refused after a change of %s", (_, from, to) => {
  const text = encodeVersion(SHOP, program()).replace(from, to);
  expect(() => decodeVersion(text, "shop.json")).toThrow(/^shop.json (was changed|is no version file)/);
});

test("each module gets a path of its own inside the version's folder", () => {
  const names = [
    "../../../../etc/a.js",
    "a/../../../../b",
    "..",
    ".",
    "./entry.js",
    "./a?1",
    "./a?2",
    "./a.ts",
  ];
  const imports = Object.fromEntries(names.map((name, at) => [`import ${name}`, `/${at}.js`]));
  const { modules } = decoded([
    moduleAt("/a.js", "", imports),
    ...names.map((_, at) => moduleAt(`/${at}.js`, "")),
  ]);
  const paths = modules
    .map(({ path }) => path)
    .filter((path) => /^\/destiny-version\/1-\w{12}\/.*\.js$/.test(path));
  expect(new Set(paths).size).toBe(names.length + 1);
});

test("a version contains the earlier ones with their digests", () => {
  const first = decoded(program());
  const second = decoded(joinPrograms(program({ fee: 2 }), first.modules));
  const third = decoded(joinPrograms(program(), second.modules));
  const digests = [third, second, first].map(({ digest }) => digest);
  expect(programsIn(third.modules).map(versionDigestOf)).toEqual(digests);
  expect(new Set(digests).size).toBe(3);
  const [after = [], before = []] = outlineOf(third.modules);
  expect(describeModuleDifference(before, after)).toEqual(["changed  ../fee.ts"]);
});

test("a file of 0.7.0 with two versions has the same digest, shares its globals, and is copied as it is", () => {
  const built = decoded(joinPrograms(program({ fee: 2 }), decoded(program()).modules));
  const text = encodeVersion(SHOP, built.modules).replace(/,\s*"globals": "separate"/, "");
  const { modules, digest } = decodeVersion(text, "shop.json");
  expect([digest, encodeVersion(SHOP, modules)]).toEqual([built.digest, text]);
  const next = decoded(joinPrograms(program(), modules));
  const marks = [built.modules, modules, next.modules].map(([entry]) => entry?.sharesGlobals);
  expect(marks).toEqual([undefined, true, undefined]);
});
