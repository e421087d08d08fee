// npm start and npm run demo: builds what has changed, says so from the first moment, and runs the command `destiny` here.
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";

const compiler = fileURLToPath(new URL("../node_modules/typescript-native/bin/tsc", import.meta.url));
const bundler = fileURLToPath(new URL("./compile.mjs", import.meta.url));
const page = fileURLToPath(new URL("../packages/page/build.mjs", import.meta.url));
const viewer = fileURLToPath(new URL("../lab/viewer/build.mjs", import.meta.url));
const program = fileURLToPath(new URL("../packages/cli/dist/main.js", import.meta.url));
const root = fileURLToPath(new URL("..", import.meta.url));

/** Ends with the status of a program that fails: it has said why. */
async function run(...args) {
  const child = spawn(process.execPath, args, { cwd: root, stdio: ["ignore", 2, 2] });
  const status = await new Promise((resolve) => child.on("close", resolve));
  if (status !== 0) process.exit(status ?? 1);
}

// As in the "engines" of package.json. An older Node would build first, and then meet syntax that it does not know.
if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(
    `destiny: Node ${process.versions.node} lacks what is needed: install Node 26 or newer\n`,
  );
  process.exit(2);
}
if (!existsSync(compiler)) {
  process.stderr.write("destiny: install what it needs first: npm ci\n");
  process.exit(2);
}
const first = !existsSync(program);
const startedAt = performance.now();
const say = () => {
  const seconds = Math.floor((performance.now() - startedAt) / 1_000);
  const patience = first ? ", the first time takes up to a minute" : "";
  process.stderr.write(`\r\u001b[Kbuilding${patience} ${seconds > 0 ? `(${seconds} s)` : ""}`);
};
const live = process.stderr.isTTY === true;
if (live) say();
else process.stderr.write("building\n");
const timer = live ? setInterval(say, 1_000) : undefined;
await run(compiler, "-b");
await run(bundler);
await run(page);
await run(viewer);
clearInterval(timer);
if (live) process.stderr.write("\r\u001b[K");

process.argv = [process.execPath, program, ...process.argv.slice(2)];
await import(program);
