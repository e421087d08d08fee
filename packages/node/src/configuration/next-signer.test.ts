import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { promoteNextSigner } from "./next-signer.ts";
import { newSettings, readSettings } from "./replica-settings.ts";

const ADDRESS = { host: "127.0.0.1", port: 7400 };
const EXTERNAL = ["signer-card.json", "signer-approvals.json"];

test.each([
  [
    "an embedded signer by an external signer",
    ["signer/journal", "next/signer-card.json"],
    ["signer-card.json"],
    ADDRESS,
  ],
  ["one external signer by another", [...EXTERNAL, "next/signer-card.json"], ["signer-card.json"], undefined],
  ["an external signer by an embedded one", [...EXTERNAL, "next/signer/journal"], ["signer"], undefined],
  [
    "nothing in an external signer's own folder",
    ["signer/signer-card.json", "next/signer-card.json"],
    ["signer", "signer-card.json"],
    ADDRESS,
  ],
])("a promotion, also a repeated one, replaces %s", (_, files, left, address) => {
  const directory = mkdtempSync(join(tmpdir(), "destiny-next-signer-"));
  const listen = { mesh: ADDRESS, client: ADDRESS, http: null, status: null };
  const settings = {
    ...newSettings({ id: 0, listen, logLevel: "info", origins: [] }),
    signerAddress: ADDRESS,
  };
  writeFileSync(join(directory, "replica.json"), JSON.stringify(settings));
  for (const name of files) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), name);
  }
  for (const _time of [1, 2])
    promoteNextSigner(directory, join(directory, "next"), join(directory, "signer"));

  const next = files.at(-1) ?? "";
  expect(readFileSync(join(directory, next.replace("next/", "")), "utf8")).toBe(next);
  expect(readdirSync(directory).toSorted()).toEqual(["next", "replica.json", ...left]);
  expect(readSettings(join(directory, "replica.json")).signerAddress).toEqual(address);
});
