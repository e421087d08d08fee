// Makes the files of the live page, and puts them where the gateway reads them from.
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const here = fileURLToPath(new URL("./", import.meta.url));
const out = fileURLToPath(new URL("../gateway/dist/page/", import.meta.url));
const { resolve } = createRequire(import.meta.url);

mkdirSync(out, { recursive: true });
for (const name of ["page.html", "page.svg"]) cpSync(join(here, name), join(out, name));
const common = {
  absWorkingDir: here,
  bundle: true,
  minify: true,
  legalComments: "none",
  logLevel: "warning",
};
await build({
  ...common,
  entryPoints: ["src/main.tsx"],
  outfile: join(out, "page.js"),
  format: "esm",
  target: "es2022",
  conditions: ["source"],
});
await build({ ...common, entryPoints: ["page.css"], outfile: join(out, "page.css"), target: "es2022" });

// What the script is made of goes out with its licences.
const licences = ["preact", "uplot"].map((name) => {
  const folder = dirname(resolve(`${name}/package.json`));
  return `${name}\n\n${readFileSync(join(folder, "LICENSE"), "utf8")}`;
});
writeFileSync(join(out, "licences.txt"), licences.join("\n\n"));
