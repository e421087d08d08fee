// House rules that no linter knows. Prints each violation as file:line and exits 1 if there is any.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { referencesOf } from "./citations.mjs";
import { brokenLinks } from "./links.mjs";
import { releasedFolders, windowRules } from "./release-window.ts";
import { dependencyFlaws, scriptFlaws, versionFlaws } from "./shipped-packages.mjs";

const root = execFileSync("git", ["rev-parse", "--show-toplevel"], { encoding: "utf8" }).trim();
const quoted = (text) => text.replaceAll(/[.*+?^${}()|[\]\\]/g, "\\$&");

/** What lies beside this checkout is of this machine alone, as is everybody's home. */
const neighbours = readdirSync(dirname(root)).map((name) => quoted(join(dirname(root), name)));
const machinePath = new RegExp(`(?<![\\w./])(${[...neighbours, "/(home|Users)/\\w+", "/root"].join("|")})/`);

/** 2f + 1, 3f + 1, f + 1, n − f, (n − 1) / 3, quorum − 1 and their like, whatever object the letter is read from. */
const quorumArithmetic =
  /\b[23]\s*\*\s*(\w+\.)*#?f\b|(?<!\w)#?f\s*(\*\s*[23]|\+\s*1)\b|\bn\s*-\s*(\w+\.)*#?f\b|\bn(\s*-\s*1\))?\s*\/\s*[23]\b|\bquorum\s*[+-]\s*\d/;

const withoutComment = (text) => text.replace(/^\s*(\/?\*|\/\/).*|\s\/\/.*/, "");

const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

const rules = [
  ...windowRules(Number(version.split(".")[1])),
  {
    says: "quorum arithmetic belongs to core/kernel/fault-model.ts",
    // Tests do their own arithmetic, so that they notice a mistake in the fault model.
    files: /^(packages|lab)\/(?!testkit\/)[^/]+\/src\/(?!kernel\/fault-model\.ts).*(?<!\.(test|bench))\.ts$/,
    line: (text) => quorumArithmetic.test(withoutComment(text)),
  },
  {
    says: "the composition names no base protocol: catalogue.ts does",
    files: /^packages\/core\/src\/ordering\/dqbft\/.*\.ts$/,
    line: (text) => /hybster|pbft|sbft|hotstuff/i.test(text),
  },
  {
    says: "a rename must be durable: use replaceFile or renameDurably of system/files/replace-file.ts",
    files:
      /^(packages|lab)\/(?!system\/src\/files\/(replace-file|background-writing)\.ts)[^/]+\/src\/.*(?<!\.test)\.ts$/,
    line: (text) => /\brenameSync\b|\brename\(|^import .*\brename\b/.test(text),
  },
  {
    says: "a sync must not be trusted after a failed one: use system/files/writing.ts",
    files: /^packages\/(?!system\/src\/files\/writing\.ts)[^/]+\/src\/.*(?<!\.test)\.ts$/,
    line: (text) =>
      /\bf(data)?sync(Sync)?\b|\.(data)?sync\b|\bflush: (?!\(|false)|\bO_D?SYNC\b|"[ar]s\+"/.test(
        withoutComment(text),
      ),
  },
  {
    says: "this would run the preloads of NODE_OPTIONS again: use start-thread.ts or start-node.ts of system",
    files:
      /^(packages|lab)\/(?!testkit\/|system\/src\/\w+\/start-(thread|node)\.ts)[^/]+\/src\/.*(?<!\.test)\.ts$/,
    line: (text) =>
      /\bnew (\w+\.)?Worker\(|(?<![\w.])fork\((?!\w+: )|(spawn|exec)\w*\)?\((process\.execPath|"node")|^\s*process\.execPath,$/.test(
        withoutComment(text),
      ),
  },
  {
    says: "this import would slow every start: use system/network/http.ts",
    files: /^(packages|lab)\/(?!testkit\/)[^/]+\/src\/.*(?<!\.test)\.ts$/,
    line: (text) => /^import (?!type ).* from "node:http";/.test(text),
  },
  {
    says: "typed again, this would overwrite the only copy of a key: add --ignore-existing",
    files: /\.md$/,
    line: (text) => text.includes("--remove-source-files") && !text.includes("--ignore-existing"),
  },
  {
    says: "a test that is repeated hides its failures: judge times in the simulator",
    files: /\.test\.ts$|^tests\/support\/.*\.ts$|^vitest\.config\.ts$|^package\.json$|^\.(ci|github)\//,
    line: (text) => /(^\s*|[{,] )retry: [\d{]|--retry[ =.]/.test(text),
  },
  {
    says: "a path of one machine",
    files: /\.(ts|mjs|js|json|md|ya?ml|sh|c|h|gyp|svg|html)$|^\.ci\//,
    line: (text) => machinePath.test(text),
  },
];

const listing = execFileSync(
  "git",
  ["ls-files", "--cached", "--others", "--exclude-standard", "--deduplicate"],
  {
    cwd: root,
    encoding: "utf8",
  },
);
const deleted = new Set(
  execFileSync("git", ["ls-files", "--deleted"], { cwd: root, encoding: "utf8" }).split("\n"),
);

const files = listing.split("\n").filter((file) => file !== "" && !deleted.has(file));
const brokenReferences = referencesOf(root, files);
rules.push({
  says: "cites what is not in this repository",
  files: /^(packages|tests|examples|lab)\/.*\.(ts|json)$/,
  line: (text) => brokenReferences(text).length > 0,
});

let violations = 0;
for (const file of files) {
  const applicable = rules.filter((rule) => rule.files.test(file));
  if (applicable.length === 0) continue;
  for (const [index, text] of readFileSync(join(root, file), "utf8").split("\n").entries()) {
    for (const rule of applicable.filter((each) => each.line(text))) {
      process.stderr.write(`${file}:${index + 1}: ${rule.says}: ${text.trim()}\n`);
      violations += 1;
    }
  }
}
for (const folder of releasedFolders(files)) {
  process.stderr.write(
    `${folder}: delete the code for earlier releases, and keep a reader beside its format\n`,
  );
  violations += 1;
}
for (const link of brokenLinks(root, files)) {
  process.stderr.write(`${link}: leads nowhere\n`);
  violations += 1;
}
for (const flaw of [...dependencyFlaws(root), ...scriptFlaws(root), ...versionFlaws(root)]) {
  process.stderr.write(`package.json: ${flaw}\n`);
  violations += 1;
}
if (violations > 0) process.exitCode = 1;
