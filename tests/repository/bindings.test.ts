import { readFileSync } from "node:fs";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { Purpose } from "@destiny/core/wire/statement";
import { expect, test } from "vitest";

test("the page on signatures names every purpose and every topic of a read", () => {
  const page = readFileSync(new URL("../../docs/maintainers/bindings.md", import.meta.url), "utf8");
  const names = Object.keys({ ...Purpose, ...ReadTopic });
  expect(names.filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
});
