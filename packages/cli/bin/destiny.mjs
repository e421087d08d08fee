#!/usr/bin/env node
// The command of a checkout too, where npm links it before anything is built.
import { existsSync } from "node:fs";

const entry = new URL("../dist/main.js", import.meta.url);
// As in the "engines" of package.json, of which npm only warns.
if (Number.parseInt(process.versions.node, 10) < 26) {
  process.stderr.write(
    `destiny: Node ${process.versions.node} lacks what is needed: install Node 26 or newer\n`,
  );
  process.exitCode = 2;
} else if (existsSync(entry)) await import(entry.href);
else {
  process.stderr.write("destiny: not built yet: run npm run build\n");
  process.exitCode = 2;
}
