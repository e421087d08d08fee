import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { SubjectRefusedError, tokenRefused } from "./identity-provider.ts";
import { KnownUsers } from "./known-users.ts";
import { SignInLog } from "./sign-in-log.ts";

test("strangers' refusals are counted above a limit, and leave room for an employee's", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const warn = vi.fn();
  const log = new SignInLog({ warn, info: vi.fn() });
  const from = (host: number) => ({ socket: { remoteAddress: `192.0.2.${host}` } }) as IncomingMessage;
  for (let at = 0; at < 1_000; at += 1) log.refused(from(Math.floor(at / 20)), "bearer", tokenRefused("old"));
  expect(warn).toHaveBeenCalledTimes(300);
  expect(warn.mock.lastCall?.[0].address).toBe("192.0.2.29");
  log.refused(from(0), "finish", new SubjectRefusedError("ada", "No role."));
  expect(warn.mock.lastCall?.[0]).toMatchObject({ subject: "ada", why: "No role." });
  vi.advanceTimersByTime(60_000);
  expect(warn.mock.lastCall?.[0]).toEqual({ count: 700 });
});

test("a user is recorded once, also after a torn line and a restart, and a failure gives one warning", () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-known-users-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "users");
  const warn = vi.fn();
  writeFileSync(path, '{"sub');
  for (const each of [path, path, join(folder, "absent", "users")]) {
    const known = new KnownUsers(each, warn);
    for (const subject of ["ada", "ada"]) known.add({ subject });
  }
  expect(readFileSync(path, "utf8")).toBe('{"sub\n{"subject":"ada"}\n');
  expect(warn.mock.calls).toEqual([[expect.stringContaining("ENOENT")]]);
});

test("a file of users that an editor has saved with a byte order mark stays so, and gets no user twice", () => {
  const folder = mkdtempSync(join(tmpdir(), "destiny-known-users-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "users");
  writeFileSync(path, '\ufeff{"subject":"ada"}\r\n');
  const known = new KnownUsers(path, vi.fn());
  for (const subject of ["ada", "jürgen"]) known.add({ subject });
  expect(readFileSync(path, "utf8")).toBe('\ufeff{"subject":"ada"}\r\n{"subject":"jürgen"}\r\n');
});
