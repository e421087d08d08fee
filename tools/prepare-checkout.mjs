// Installs the dependencies if the lock file is newer than they are, and builds what has changed. It says so from the first moment.
// This file is JavaScript, so that an old Node can name the version that is needed.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { statSync } from "node:fs";
import { fileURLToPath } from "node:url";

const root = fileURLToPath(new URL("..", import.meta.url));
const ERASE_LINE = "\r\u001b[K";

/** Runs npm, and shows the seconds meanwhile. A failure shows npm's output, and ends this process. */
async function npm(activity, ...args) {
  const startedAt = performance.now();
  const showSeconds = () =>
    process.stderr.write(
      `${ERASE_LINE}${activity} (${Math.floor((performance.now() - startedAt) / 1_000)} s)`,
    );
  const timer = process.stderr.isTTY ? setInterval(showSeconds, 1_000) : undefined;
  process.stderr.write(timer ? activity : `${activity}\n`);

  const child = spawn("npm", args, { cwd: root, stdio: ["ignore", "pipe", "pipe"] });
  const output = [];
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => output.push(chunk));
  const [status] = await once(child, "close");
  clearInterval(timer);
  if (timer) process.stderr.write(ERASE_LINE);
  if (status === 0) return;
  process.stderr.write(`${Buffer.concat(output)}destiny: npm ${args.join(" ")} has failed\n`);
  process.exit(status ?? 1);
}

const changedAt = (file) => statSync(`${root}/${file}`, { throwIfNoEntry: false })?.mtimeMs ?? 0;

// As in the "engines" of package.json. An older Node would build first, and then meet syntax that it does not know.
if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(
    `destiny: Node ${process.versions.node} lacks what is needed: install Node 26 or newer\n`,
  );
  process.exit(2);
}
// npm writes node_modules/.package-lock.json at the end of an installation.
const isInstalled =
  changedAt("node_modules/.package-lock.json") >= changedAt("package-lock.json") &&
  changedAt("node_modules/typescript-native") > 0;
if (!isInstalled)
  await npm(
    "installing the dependencies",
    "ci",
    "--include=dev",
    "--no-audit",
    "--no-fund",
    "--loglevel=warn",
  );
await npm("building", "run", "--silent", "build");
