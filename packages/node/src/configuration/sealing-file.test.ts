import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { FileKeyring } from "./file-keyring.ts";
import { addKeyToFile, createSealingFile, newestKeyIn, readSealingFile } from "./sealing-file.ts";

const folder = mkdtempSync(join(tmpdir(), "destiny-sealing-"));
afterAll(() => rmSync(folder, { recursive: true }));

test("a running process follows its file, keeps its keys while the file is damaged, and logs no secret", async () => {
  const path = join(folder, "sealing.key");
  const log = [] as string[];
  const first = await createSealingFile(path, "Müller & Co");
  const keyring = await FileKeyring.open(path, (line) => log.push(line));
  const second = await addKeyToFile(path);
  const text = readFileSync(path, "utf8");
  const wrongChecksum = text.replace(/.\n$/, (end) => (end === "Q\n" ? "P" : "Q"));
  for (const content of [text, wrongChecksum, text.slice(0, -9), `${text}# organisation: other\n`]) {
    writeFileSync(path, content);
    expect((await keyring.current()).recipients).toEqual([second.recipient, first.recipient]);
  }
  await keyring.compareWith({ sealingKeys: [first] });
  await keyring.compareWith({ sealingKeys: [{ ...first, recipient: "age1other" }] });
  const causes = ["is damaged", "is no sealing key", "exactly one organisation", "age1other"];
  expect(log).toEqual(causes.map((cause) => expect.stringContaining(cause)));
  expect(log.join()).not.toMatch(/AGE-SECRET/i);
  writeFileSync(path, `\ufeff${text.replaceAll("\n", "\r\n")}`);
  expect(await newestKeyIn(path)).toEqual(second);
});

test("a file that an editor has saved with a byte order mark takes a further key", async () => {
  const path = join(folder, "wide.key");
  await createSealingFile(path, "Müller & Co");
  writeFileSync(path, `\ufeff${readFileSync(path, "utf8").trimEnd()}`);
  await addKeyToFile(path);
  expect(readSealingFile(path)).toMatchObject({ organisation: "Müller & Co", identities: { length: 2 } });
});
