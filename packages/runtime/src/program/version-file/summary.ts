// A program contains all its earlier versions, and of most it needs only the names of their calls and events.
// A small module with those names is loaded in place of such a version (docs/design.md#version-files).
import { hash } from "node:crypto";
import { present } from "@destiny/core/kernel/invariant";
import { namesEarlierRules } from "@destiny/core/service/interface/rules-name";
import { type Shapes, shapesOf } from "@destiny/core/service/versions/alike";
import type { Contract } from "@destiny/core/service/versions/contract";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { ProgramModule } from "./program-module.ts";
import { joinPrograms, programsIn, splitProgram } from "./succession.ts";
import { VERSION_ROOT } from "./version-file.ts";

type Modules = readonly ProgramModule[];

/** What later versions need to know of a version, as JSON data. */
export interface Summary {
  readonly version: string;
  readonly shapes: Shapes;
  /** Whether `fromPrevious` has functions, which also need the schemas of the version before. */
  readonly convertsCalls: boolean;
  readonly namesRules: boolean;
  /** The argument of {@link PLACEHOLDER}; absent if later versions may run code of this one. */
  readonly declarations?: object;
}

const VERSION_FOLDER = new RegExp(`^${VERSION_ROOT}[^/]+`);

const PLACEHOLDER = `import { collection, defineService, event, internal } from "destiny";
const each = (names, make) => Object.fromEntries(names.map((name) => [name, make(name)]));
const absent = () => { throw new Error("this version of the service is not loaded"); };
const define = ({ commands, internals, queries, events, collections, converts, ...members }) => defineService({
  ...members,
  ...(converts && { convert: absent }),
  ...(collections ? { collections: each(collections, () => collection()) } : { initial: () => ({}) }),
  commands: each(commands, (name) => (internals.includes(name) ? internal(absent) : absent)),
  queries: each(queries, () => absent),
  events: each(events, () => event()),
});
export default define`;

/** The summary of a version that was loaded without the built version before it. */
export function summaryOf(defined: ServiceVersion): Summary {
  const { name, version, rules, allow = [], previous, inPlace, succession, transition } = defined;
  const contract = present(defined.contract, "the contract of a defined service");
  const {
    fromPrevious,
    unversioned = contract.unversioned,
    convertEach,
    repairEach,
  } = inPlace?.declared ?? {};
  const summary = {
    version,
    shapes: hashedShapesOf(contract),
    convertsCalls: hasFunction(fromPrevious),
    namesRules: rules !== undefined,
  };
  if (
    namesEarlierRules(defined) ||
    allow.length > 0 ||
    previous ||
    hasFunction([fromPrevious, convertEach, repairEach])
  )
    return summary;
  const declarations = {
    name,
    version,
    rules,
    fromPrevious,
    unversioned,
    convertsFrom: transition?.from,
    converts: inPlace?.converts,
    commands: [...contract.commands.keys()],
    internals: [...contract.commands].flatMap(([each, { isInternal }]) => (isInternal ? each : [])),
    queries: [...contract.queries.keys()],
    events: [...contract.events.keys()],
    collections: succession?.form.kind === "collections" ? succession.form.names : undefined,
  };
  return { ...summary, declarations };
}

/** As `shapesOf`, with a digest for each text. */
export function hashedShapesOf(contract: Contract): Shapes {
  const { calls, events } = shapesOf(contract);
  const hashed = (shapes: Shapes["calls"]): Shapes["calls"] =>
    shapes.map(([name, shape]) => [name, hash("sha256", shape)]);
  return { calls: hashed(calls), events: hashed(events) };
}

/** A built version's modules under paths that all versions share, so that equal packages are compiled once. */
export function inSharedFolder(own: Modules): Modules {
  const moved = (path: string): string => path.replace(VERSION_FOLDER, `${VERSION_ROOT}summary`);
  return own.map((module) => ({
    ...module,
    path: moved(module.path),
    imports: Object.fromEntries(Object.entries(module.imports).map(([key, path]) => [key, moved(path)])),
  }));
}

/** The modules of each version in a program, the newest first. */
export function versionsIn(modules: Modules): Modules[] {
  return programsIn(modules).map((program) => splitProgram(program).own);
}

/** The program with placeholders where possible, except for its `loaded` newest versions. `summaries` are the newest first. */
export function withPlaceholders(
  modules: Modules,
  summaries: readonly (Summary | null)[],
  loaded: number,
): Modules {
  const versions = versionsIn(modules).map((own, at): Modules => {
    const declarations = at < loaded ? undefined : declarationsOf(summaries[at], summaries[at - 1]);
    if (declarations === undefined) return own;
    const text = `${PLACEHOLDER}(JSON.parse(${JSON.stringify(JSON.stringify(declarations))}));\n`;
    const path = `${own[0]?.path}.placeholder.mjs`;
    return [
      {
        path,
        content: Buffer.from(text).toString("latin1"),
        exports: null,
        imports: {},
        isPlaceholder: true,
      },
    ];
  });
  return versions.reduceRight((previous, own) => joinPrograms(own, previous));
}

/** The argument of a version's placeholder; undefined if the version must load with its successor. */
function declarationsOf(summary?: Summary | null, successor?: Summary | null): object | undefined {
  if (!summary || successor?.convertsCalls !== false) return undefined;
  // Such a version may have come into force under earlier rules. Level 9 loads it, and a successor can notice
  // that in its paths and in the random numbers with which it loads.
  if (!summary.namesRules && successor.namesRules) return undefined;
  return summary.declarations;
}

function hasFunction(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return typeof value === "function";
  return Object.values(value).some(hasFunction);
}
