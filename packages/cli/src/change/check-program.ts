import type { Genesis } from "@destiny/node/genesis/genesis";
import type { Proposal } from "@destiny/operator/changes/proposal";
import { type ProgramModule, type TraceOptions, traceProgram } from "@destiny/runtime/loading/program-trace";
import { sourceDigestOf } from "@destiny/runtime/loading/source-digest";
import { describeModuleDifference } from "@destiny/runtime/program/version-file/module-difference";
import { outlineOf } from "@destiny/runtime/program/version-file/outline";
import { hasDigest, versionDigestOf } from "@destiny/runtime/program/version-file/version-digest";
import { isVersionFile } from "@destiny/runtime/program/version-file/version-file";
import { Failure } from "../output/failure.ts";

/** An administrator's own copy of a program, compared with a change. */
export interface CheckedProgram {
  /** Present if the change names these modules. */
  readonly modules?: readonly ProgramModule[];
  /** Present if the change names other code. */
  readonly refusal?: Failure;
}

/** Compares a program with the digest that a change names. Only `load` runs the program. */
export function checkProgram(
  file: string,
  current: Genesis,
  proposal: Proposal,
  load = false,
): CheckedProgram {
  const named = proposal.next?.programDigest;
  // A digest that is in force may have an older form.
  const isInForce = named === current.programDigest;
  if (isInForce && named === sourceDigestOf(file)) return {};

  const modules = traceProgram(file, {
    ...(!load && readingOf(proposal, isInForce)),
    execArgv: process.execArgv,
  });
  const digest = versionDigestOf(modules);
  if (digest === named || (isInForce && hasDigest(modules, named))) return { modules };
  const advice = adviceFor(proposal, modules, load || isVersionFile(file));
  return {
    refusal: new Failure(
      `not approved: ${file} has the digest ${digest}, and the change names ${named ?? "no digest"}${advice}`,
    ),
  };
}

function readingOf({ modules, next }: Proposal, isInForce: boolean): TraceOptions {
  if (modules === undefined) return { mode: isInForce ? "guess" : "read" };
  const [own = [], previous] = modules;
  const follows = previous &&
    next?.service && { ...next.service, version: String(Number(next.service.version) - 1) };
  return { mode: "follow", guide: { modules: own, follows } };
}

function adviceFor(
  { modules: listed }: Proposal,
  modules: readonly ProgramModule[],
  isComplete: boolean,
): string {
  if (listed === undefined)
    return isComplete
      ? ""
      : ". This change does not list its modules, so some may not have been found: name the file that destiny build writes, or give --load, which runs the program";
  const lines = describeModuleDifference(outlineOf(modules)[0] ?? [], listed[0] ?? []);
  if (lines.length === 0) return ". The two are built on different files of the version before";
  const advice = isComplete ? "" : ". If these are equal, name the file that destiny build writes";
  return `. Compared with your copy, the change has ${lines.join(", ").replaceAll(/ +/g, " ")}${advice}`;
}
