import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { Command } from "../support/command.ts";
import { EditableService } from "../support/services/editable-service.ts";

test("a replica names the option of Node with which it does not start", async () => {
  using service = new EditableService("");
  const cluster = await TestCluster.make({ replicas: 3, ...service.plan });
  onTestFinished(() => cluster.close());
  const args = ["start", "--config", cluster.local.replicaDirectory(0), "--program", service.plan.module];
  const causes = {
    "--disable-proto=delete": "Node's --disable-proto,",
    "--disable-proto=throw --use-strict": "Node's --disable-proto and --use-strict,",
    "--frozen-intrinsics": "Node's --frozen-intrinsics,",
    "--enable-experimental-regexp-engine": "Node's --enable-experimental-regexp-engine,",
    "--expose-gc-as=collect": "for a global other than gc",
  };
  for (const [options, cause] of Object.entries(causes)) {
    const start = new Command(args, "pipe", options.split(" "));
    onTestFinished(() => void start.child.kill("SIGKILL"));
    expect(await start.end()).toMatchObject({ code: 2, stderr: expect.stringContaining(cause) });
  }
});

test("a command that fails with frozen built-ins names the option, and other commands work", async () => {
  const frozen = (...args: string[]) => new Command(args, "pipe", ["--frozen-intrinsics"]).end();
  expect(await frozen("help", "--all")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("run this command without Node's --frozen-intrinsics"),
  });
  expect(await frozen("--version")).toMatchObject({ code: 0 });
});
