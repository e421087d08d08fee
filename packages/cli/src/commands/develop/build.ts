import { existsSync } from "node:fs";
import { relative } from "node:path";
import { type BuiltVersion, buildVersion } from "@destiny/operator/local/build-version";
import { builtPathOf, writeBuilt } from "@destiny/runtime/program/version-file/built-versions";
import { describeModuleDifference } from "@destiny/runtime/program/version-file/module-difference";
import { outlineOf } from "@destiny/runtime/program/version-file/outline";
import { sharesGlobals } from "@destiny/runtime/program/version-file/shared-globals";
import { isVersionFile, readVersion } from "@destiny/runtime/program/version-file/version-file";
import { Command } from "commander";
import { jsonOption } from "../../options/options.ts";
import { Failure, UsageError } from "../../output/failure.ts";
import { formatPairs, note, printJson, printLine } from "../../output/print.ts";

const EXAMPLES = `
Examples:
  destiny build service/shop.ts      writes service/versions/shop-1.json

Every --program takes that file, and needs no packages beside it. Commit the folder versions: the next version is built on the file of this one.`;

interface BuildOptions {
  readonly out?: string;
  readonly replace?: true;
  readonly json?: true;
}

/** `destiny build`: writes a version of a service into one file. */
export function buildCommand(): Command {
  return new Command("build")
    .description("write a version of a service, with its packages, into one file")
    .argument("<module>", "the module that exports the service; its top level runs")
    .option("--out <file>", "the file to write (default: versions/NAME-VERSION.json beside the module)")
    .option("--replace", "replace a file that has other code; only for a version that no cluster has run")
    .addOption(jsonOption())
    .addHelpText("after", EXAMPLES)
    .action(build);
}

async function build(program: string, { out, replace, json }: BuildOptions): Promise<void> {
  if (isVersionFile(program))
    throw new UsageError(`${program} is no module: name the file that exports the service`);
  if (out !== undefined && !isVersionFile(out))
    throw new UsageError("the name after --out must end in .json");
  const built = await buildVersion(program);
  const { service } = built;
  const file = out ?? relative(".", builtPathOf(program, service));
  if (!replace && existsSync(file)) checkUnchanged(file, built);
  else if (built.flaw !== undefined) throw new Failure(built.flaw);
  else writeBuilt(file, built.text);
  if (sharesGlobals(file))
    note(
      `warning: an earlier Destiny has built ${file}, so at feature level 9 deleted settings of earlier versions still apply in it: if no cluster has run that file, give --replace`,
    );
  if (built.isOutsideRealm)
    note(
      "warning: the service runs outside its realm, and the file lacks any data or module that it loads later",
    );
  if (built.lacks !== undefined)
    note(
      `warning: ${builtPathOf(program, built.lacks)} is missing, so no cluster can be upgraded to this file`,
    );
  printBuilt(file, built, json);
}

function printBuilt(file: string, built: BuiltVersion, json: true | undefined): void {
  const { service, digest, effects } = built;
  const [own = [], previous] = outlineOf(built.modules);
  if (json)
    return printJson({ file, service, digest, modules: own.length, ...(effects.length > 0 && { effects }) });
  printLine(
    formatPairs([
      ["service", `${service.name} ${service.version}`],
      ["file", file],
      ["digest", digest],
    ]),
  );
  if (previous !== undefined)
    printList("Modules that differ from the version before", describeModuleDifference(previous, own));
  if (effects.length > 0) printList("The upgrade from the version before", effects);
}

function printList(heading: string, lines: readonly string[]): void {
  printLine([`\n${heading}:`, ...lines].join("\n  "));
}

function checkUnchanged(file: string, built: BuiltVersion): void {
  const known = readVersion(file);
  if (known.digest === built.digest) return;
  const [before = []] = outlineOf(known.modules);
  const [after = []] = outlineOf(built.modules);
  for (const line of describeModuleDifference(before, after)) note(line);
  throw new Failure(
    `${file} has other code: raise the service's version, or give --replace if no cluster has run that file`,
  );
}
