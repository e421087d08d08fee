import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const { TMPDIR: before } = process.env;
/** Short, as the paths of UNIX sockets have at most some hundred bytes. */
const folder = mkdtempSync(join(tmpdir(), "dt-"));
// Some tests run programs under other users, who must be able to pass through.
chmodSync(folder, 0o711);

/** Vitest calls this before all tests: what they leave in the system's temporary folder is in one folder, */
export function setup() {
  process.env["TMPDIR"] = folder;
  // With this variable every Node process parses all root certificates at its start, for a tenth of a second. Only the tests
  // that download packages need it.
  process.env["DESTINY_DOWNLOAD_CA_CERTS"] ??= process.env["NODE_EXTRA_CA_CERTS"] ?? "";
  delete process.env["NODE_EXTRA_CA_CERTS"];
}

/** which goes when they have ended. */
export function teardown() {
  if (before === undefined) delete process.env["TMPDIR"];
  else process.env["TMPDIR"] = before;
  // The replicas of a failed test may still be stopping.
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
}
