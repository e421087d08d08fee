// Version 0.N creates feature level N. Every file that states the version must agree with that level.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { bridgesFrom } from "@destiny/operator/bridge/releases";
import { expect, test } from "vitest";
import { CURRENT, RELEASES } from "../support/releases/released-builds.ts";

const read = (...path: string[]): string => readFileSync(join(CURRENT, ...path), "utf8");
const { version } = JSON.parse(read("package.json"));
const BRIDGES = bridgesFrom(1).map((bridge) => bridge.version);

test("the version names the newest feature level", () => {
  expect(version).toMatch(new RegExp(`^0\\.${NEWEST_FEATURE_LEVEL}\\.\\d+$`));
});

test("every workspace has the version, also in the lock file", () => {
  const { packages } = JSON.parse(read("package-lock.json"));
  const folders = Object.keys(packages).filter((folder) => !folder.includes("node_modules"));
  expect(folders).toContain("packages/cli");
  for (const folder of folders) {
    const versions = [JSON.parse(read(folder, "package.json")).version, packages[folder].version];
    expect(versions, folder).toEqual([version, version]);
  }
});

test("the chart and the manual's packed files have the version, or are bridges", () => {
  const chart = read("deploy/helm/destiny/Chart.yaml");
  expect(chart.match(/(?<=^(version|appVersion): ).*/gm)).toEqual([version, version]);
  const pages = readdirSync(join(CURRENT, "docs")).filter((name) => name.endsWith(".md"));
  const manual = [read("README.md"), ...pages.map((name) => read("docs", name))].join("\n");
  expect(new Set(manual.match(/(?<=destiny-)[\d.]+(?=\.tgz)/g))).toEqual(new Set([version, ...BRIDGES]));
});

test("the changelog begins with the version, and then lists the releases that the tests know", () => {
  const released = [...RELEASES.map((release) => release.version), ...BRIDGES].sort((a, b) =>
    b.localeCompare(a, "en", { numeric: true }),
  );
  expect(read("CHANGELOG.md").match(/(?<=^## )\S+/gm)).toEqual([version, ...released]);
});
