import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { freeAddress } from "../free-address.ts";
import { Program, run } from "../shell.ts";
import { DEPLOY } from "./deployment-files.ts";

/**
 * Runs `destiny install PART` with a root in a cluster's folder, and starts the unit's command line with the unit's
 * variables. Returns a function that scrapes the target that the installation has written.
 */
export async function startInstalled(
  cluster: string,
  part: string,
  ...options: readonly string[]
): Promise<() => Promise<string>> {
  const project = join(cluster, part);
  const root = join(project, "root");
  const command = join(project, "node_modules/.bin/destiny");
  mkdirSync(join(command, ".."), { recursive: true });
  const entry = join(DEPLOY, "../packages/cli/bin/destiny.mjs");
  writeFileSync(command, `#!/bin/sh\nexec "${process.execPath}" "${entry}" "$@"\n`, { mode: 0o755 });
  const common = ["--root", root, "--json", "--connect", "../client.json", "--metrics", await freeAddress()];
  const output = await run(project, command, "install", part, ...common, ...options);
  const { unit, folder, settings } = JSON.parse(output.replace(/^warning: .*/m, ""));
  const read = (...path: string[]): string => readFileSync(join(root, ...path), "utf8");
  const [, defaults, line] =
    /^Environment=(.*)[\s\S]*^ExecStart=(.*)/m.exec(read("etc/systemd/system", unit)) ?? [];
  // Root would run the command as the unit's user, who cannot enter the test's folder.
  const enter = `mkdir -p ${folder}; chown -R "$(id -u)" ${folder}; cd ${folder}`;
  const script = `set -a; export ${defaults}; . ${settings}; ${enter}; exec ${line}`;
  const program = new Program(root, [
    "sh",
    "-c",
    script.replaceAll(/\/(opt|etc|var\/lib)\/destiny/g, `${root}$&`),
  ]);
  const ended = program.end().catch(() => undefined);
  onTestFinished(async () => {
    program.child.kill();
    await ended;
  });
  const [{ targets }] = JSON.parse(read(settings.replace(/([^/]*)\.env$/, "prometheus/$1.json")));
  return () =>
    fetch(`http://${targets[0]}/metrics`).then(
      (response) => response.text(),
      () => program.output,
    );
}
