// A replica on a small disk, and as process 1. Both need Linux namespaces, and are skipped without `unshare`.
import { spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { run } from "../support/shell.ts";

const PACKAGES = new URL("../../packages/", import.meta.url);
const withNamespaces = test.runIf(spawnSync("unshare", ["-Urmpf", "true"]).status === 0);

/** Starts a replica on a full disk, and again each time that more KiB are free. Prints the outcome of each start. */
const STARTS = `mount -t tmpfs -o size=256m none disk && cp -r --preserve=mode "$1" disk/replica || exit 1
start() {
  "$2" "$3" start --config disk/replica > said 2>&1 & pid=$!
  while kill -0 $pid 2>/dev/null && ! grep -q '"event":"ready"' said; do sleep 0.1; done
  if grep -q '"event":"ready"' said; then kill -9 $pid; wait $pid; echo "$4 $free: serves"
  else wait $pid; echo "$4 $free: status $? $(tail -n 1 said)"; fi
  rm said
}
for phase in first-start restart; do
  for free in 0 4 8 16 20 24 32 48 64 128 1024 4096 16384 131072; do
    rm -f disk/filler; fallocate -l $(( ($(df --output=avail disk | tail -n 1) - free) * 1024 )) disk/filler
    start "$@" $phase 2>/dev/null
  done
done`;

withNamespaces(
  "on a full disk every start ends with status 1 or serves, and the replica serves once there is room",
  async () => {
    const cluster = await TestCluster.make({ replicas: 3, protocol: "destiny" });
    onTestFinished(() => cluster.close());
    const replica = cluster.local.replicaDirectory(0);
    mkdirSync(join(dirname(replica), "disk"));
    const program = [process.execPath, fileURLToPath(new URL("cli/dist/main.js", PACKAGES))];
    const printed = await run(
      dirname(replica),
      "unshare",
      "-Urm",
      "sh",
      "-c",
      STARTS,
      "sh",
      replica,
      ...program,
    );

    const lines = printed.trim().split("\n");
    expect(lines.filter((line) => !/: (serves|status 1 )/.test(line) || /damaged/.test(line))).toEqual([]);
    expect(lines[0]).toMatch(/^first-start 0: status 1 .*(ENOSPC|full)/);
    expect(lines).toEqual(expect.arrayContaining(["first-start 131072: serves", "restart 131072: serves"]));
  },
  900_000,
);

withNamespaces("process 1 ends itself although a thread is blocked", () => {
  const program = `import { read } from "node:fs";
    import { endProcess } from "${new URL("node/src/process/end-process.ts", PACKAGES)}";
    read(0, () => undefined);
    console.log("pid", process.pid);
    await endProcess(1);`;
  // The input never ends, because the process itself has the pipe open for writing.
  const script =
    'ulimit -c 0; d=$(mktemp -d); mkfifo $d/in; exec 0<>$d/in; rm -r $d; exec unshare -Urpf --kill-child "$@"';
  const node = [process.execPath, "--input-type=module", "-e", program];
  const ended = spawnSync("sh", ["-c", script, "sh", ...node], { timeout: 20_000, killSignal: "SIGKILL" });
  expect(String(ended.stdout)).toBe("pid 1\n");
  expect(ended.error).toBeUndefined();
  expect(ended.status).not.toBe(0);
});
