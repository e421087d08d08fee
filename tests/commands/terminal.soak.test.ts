import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { makeCluster } from "@destiny/testkit/node/cluster-files";
import { expect, test } from "vitest";

const DESTINY = [
  process.execPath,
  fileURLToPath(new URL("../../packages/cli/dist/main.js", import.meta.url)),
];
const OPTIONS = { encoding: "utf8", timeout: 60_000 } as const;

/** Runs a replica in a terminal, which Node cannot create. Sends SIGHUP, then closes the terminal, and prints the wait status. */
const IN_TERMINAL = `
import os, pty, signal, sys
pid, terminal = pty.fork()
if pid == 0: os.execv(sys.argv[1], sys.argv[1:])
def read_until(words):
    output = b""
    while words not in output: output += os.read(terminal, 4096)
read_until(b"mesh")
os.kill(pid, signal.SIGHUP)
read_until(b"keeps running")
os.close(terminal)
print(os.waitpid(pid, 0)[1])
`;

test("a replica in a terminal survives SIGHUP, and ends with status 0 when the terminal closes", async () => {
  const [folder = ""] = (await makeCluster({ basePort: undefined })).replicaDirectories;
  const args = ["-c", IN_TERMINAL, ...DESTINY, "start", "--config", folder];
  expect(spawnSync("python3", args, OPTIONS)).toMatchObject({ stdout: "0\n", stderr: "" });
});

test.runIf(process.platform === "linux")("a key that is typed in Latin-1 is refused", () => {
  const args = ["-c", `"$0" "$1" get "$(printf 'Z\\374rich')"`, ...DESTINY];
  const { status, stderr } = spawnSync("sh", args, OPTIONS);
  expect([status, stderr]).toEqual([2, expect.stringContaining("argument 2 is not UTF-8")]);
});
