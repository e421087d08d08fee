import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { expect, test } from "vitest";
import { IdempotencyKeys } from "./idempotency-keys.ts";
import { ownerOf } from "./identities.ts";
import { refuseRecentJournal } from "./key-journal.ts";

const HOUR = 3_600_000;
/** An answer, an earlier request without one, a deletion, and a line that a crash has torn. */
const JOURNAL = `Destiny idempotency keys, format 1
["0123456789abcdef a",{"at":${2 * HOUR},"request":"AA==","answer":{"status":201,"headers":{},"body":""}}]
["0123456789abcdef b",{"at":${HOUR},"request":"AA=="}]
["0123456789abcdef c",null]
["0123456789abcdef d",{"at":${9 * HOUR},"requ`;

const newFolder = () => mkdtempDisposableSync(join(tmpdir(), "destiny-journal-"));

test("a journal is refused until its newest record has expired, however recently the file was written", async () => {
  using folder = newFolder();
  const path = join(folder.path, "keys");
  await refuseRecentJournal(path, HOUR, 0);
  writeFileSync(path, JOURNAL);
  const refused = refuseRecentJournal(path, HOUR, 3 * HOUR - 1);
  await expect(refused).rejects.toThrow(ConfigurationError);
  await expect(refused).rejects.toThrow("expire at 1970-01-01T03:00:00.000Z: run version 0.9.1 until then");
  await refuseRecentJournal(path, HOUR, 3 * HOUR);
});

test("a journal that cannot be read is refused", async () => {
  using folder = newFolder();
  await expect(refuseRecentJournal(folder.path, HOUR, 0)).rejects.toThrow("cannot be read (EISDIR)");
});

test("a gateway also checks the journal of a key that it has replaced", async () => {
  using folder = newFolder();
  const identitiesFile = join(folder.path, "identities");
  const start = (seed: number): Promise<void> => {
    const owner = ownerOf(new Uint8Array(32).fill(seed), join(folder.path, `${seed}.idempotency`));
    return new IdempotencyKeys({
      owner,
      identitiesFile,
      epoch: () => undefined,
      warn: expect.unreachable,
      now: () => 2 * HOUR,
    }).checkJournals();
  };
  await start(1);
  writeFileSync(join(folder.path, "1.idempotency"), JOURNAL);
  for (const seed of [1, 2]) await expect(start(seed)).rejects.toThrow("1.idempotency has answers");
});
