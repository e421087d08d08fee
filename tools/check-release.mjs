// Checks that the checkout can be released under a tag. Further arguments go to `npm run test:all`.
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";

const [tag = "", ...options] = process.argv.slice(2);
const git = (...args) => execFileSync("git", args, { encoding: "utf8" }).trim();
const { version } = JSON.parse(readFileSync("package.json", "utf8"));
const heading = /^## .*/m.exec(readFileSync("CHANGELOG.md", "utf8"))?.[0];

const obstacles = [
  tag !== `v${version}` && `package.json has the version ${version}, so give the tag v${version}`,
  heading !== `## ${version}` && `the first version in CHANGELOG.md must have the heading "## ${version}"`,
  git("status", "--porcelain") !== "" && "the checkout has changes that are not committed",
  git("tag", "--list", `v${version}`) !== git("tag", "--list", `v${version}`, "--points-at", "HEAD") &&
    `the tag v${version} names another commit`,
  !/^((--resume|--jobs[ =]\d+|--part[ =]\d+\/\d+)( |$))*$/.test(options.join(" ")) &&
    "a release needs all tests and seeds, so only --resume, --jobs and --part may follow the tag",
].filter(Boolean);

for (const obstacle of obstacles) console.error(`Not ready: ${obstacle}.`);
if (obstacles.length > 0) process.exit(1);

const { status } = spawnSync("npm", ["run", "test:all", "--", ...options], {
  stdio: "inherit",
});
if (status !== 0) process.exit(1);
const condition = options.some((option) => option.startsWith("--part")) ? " if the other parts pass too" : "";
console.log(`Commit ${git("rev-parse", "--short", "HEAD")} can be released as ${tag}${condition}.`);
