import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The workspaces that the package `destiny` contains. */
export const SHIPPED = [
  "core",
  "protocols",
  "system",
  "signer",
  "crypto",
  "client",
  "simulator",
  "check",
  "gateway",
  "runtime",
  "node",
  "operator",
  "experiments",
  "cli",
  "commands",
  "destiny",
];

const IN_LAB = readdirSync(new URL("../lab", import.meta.url));

/** The path in the repository for a path that begins with a workspace's name, such as `core/src`. */
export const placeOf = (path) => `${IN_LAB.includes(path.split("/")[0]) ? "lab" : "packages"}/${path}`;

/** Sources for the native addon, which is built before the package is packed. */
const BUILD_ONLY = new Set(["c-kzg"]);

/** Where the root's dependencies, which are those of the package, are not what the workspaces in it need. */
export function dependencyFlaws(root) {
  const read = (path) => JSON.parse(readFileSync(join(root, path, "package.json"), "utf8"));
  const flaws = [];
  const own = read(".");
  for (const field of ["dependencies", "optionalDependencies"]) {
    const needed = Object.assign({}, ...SHIPPED.map((name) => read(placeOf(name))[field]));
    const listed = own[field] ?? {};
    for (const name of new Set([...Object.keys(needed), ...Object.keys(listed)])) {
      if (/^(@destiny\/|destiny$)/.test(name) || BUILD_ONLY.has(name) || needed[name] === listed[name])
        continue;
      flaws.push(`${field}: ${name} must be ${needed[name] ?? "left out"}, as in the workspaces`);
    }
  }
  return flaws;
}

/** Packages with an install script that `allowScripts` does not speak of: npm refuses to install them under `strict-allow-scripts`. */
export function scriptFlaws(root) {
  const { allowScripts } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const { packages } = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));
  return Object.entries(packages)
    .filter(
      ([path, { hasInstallScript, link }]) => hasInstallScript && !link && path.startsWith("node_modules/"),
    )
    .map(([path]) => path.split("node_modules/").at(-1))
    .filter((name) => !(name in allowScripts))
    .map((name) => `allowScripts: say whether the install script of ${name} may run`);
}

/** Packages whose version differs from the version in the root's `package.json`. */
export function versionFlaws(root) {
  const versionOf = (path) => JSON.parse(readFileSync(join(root, path, "package.json"), "utf8")).version;
  const version = versionOf(".");
  return [...readdirSync(join(root, "packages")), ...IN_LAB]
    .map(placeOf)
    .filter((path) => existsSync(join(root, path, "package.json")) && versionOf(path) !== version)
    .map((path) => `version: ${path} must have version ${version}, as the root has`);
}
