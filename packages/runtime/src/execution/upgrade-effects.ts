// Says in sentences what an upgrade does to the stored data and to the clients of the version in force.
import type { CollectionRules } from "@destiny/core/service/storage/collection-rules";
import { jsonSchemaOf } from "@destiny/core/service/values/standard-schema";
import { matchContracts } from "@destiny/core/service/versions/alike";
import type { Contract } from "@destiny/core/service/versions/contract";
import { routeOf, unchangedSince } from "@destiny/core/service/versions/routes";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { collectionsOf } from "../conversions/data-check.ts";
import { preparesLine } from "../conversions/preparer.ts";
import { describeOldSealed } from "../conversions/sealed-changes.ts";
import { sourceOf } from "../placement/module-sources.ts";
import { needsRealm } from "../placement/placement.ts";

/** `line` is the version in force and the later ones. Empty unless there is a later one. */
export function describeEffects(line: readonly ServiceVersion[]): string[] {
  const first = line[0];
  const last = line.at(-1);
  if (!(first?.contract && last?.contract) || first === last) return [];
  const next = copyOf(last.contract);
  if (needsRealm(last) && !sharesGlobals(last)) matchContracts(next);
  const conversions = line.slice(1).flatMap(conversionsOf);
  return [
    ...(conversions.length > 0 ? conversions : ["converts no data"]),
    ...indexesOf(first, last, line),
    ...clientsOf(first.contract, next),
    ...line.slice(1).flatMap(describeOldSealed),
  ];
}

function sharesGlobals(version: ServiceVersion): boolean {
  try {
    return sourceOf(version)?.()[0]?.sharesGlobals === true;
  } catch {
    return false; // Such a program cannot come into force, and the replica says why.
  }
}

function copyOf(contract: Contract): Contract {
  return { ...contract, previous: contract.previous && copyOf(contract.previous) };
}

function conversionsOf(version: ServiceVersion): string[] {
  const names = [...collectionsOf(version)]
    .filter(([, { conversions }]) => conversions.get(version.version)?.convert)
    .map(([name]) => name);
  if (version.previous?.succession?.form.kind !== version.succession?.form.kind)
    return [
      `moves the state into collections with convert of version ${version.version}; calls wait meanwhile`,
    ];
  return [
    ...(version.succession?.convert
      ? [`converts the data at the switch, with convert of version ${version.version}`]
      : []),
    ...listing("converts each entry, while the cluster serves", names),
  ];
}

function indexesOf(first: ServiceVersion, last: ServiceVersion, line: readonly ServiceVersion[]): string[] {
  const namesIn = (version: ServiceVersion): string[] =>
    [...collectionsOf(version)].flatMap((each) => lookupsOf(...each));
  const before = namesIn(first);
  const after = namesIn(last);
  if (line.at(-2)?.succession?.form.kind === "snapshot") return listing("builds at the switch", after);
  const [builds, keeps] = preparesLine(line)
    ? [
        "builds before the switch",
        "keeps, or builds before the switch if a stored entry gets another key or amount",
      ]
    : [
        "builds after the switch, and refuses their use until then",
        "may build again after the switch, and refuse their use until then",
      ];
  return [
    ...listing(
      builds,
      after.filter((name) => !before.includes(name)),
    ),
    ...listing(
      keeps,
      after.filter((name) => before.includes(name)),
    ),
    ...listing(
      "drops",
      before.filter((name) => !after.includes(name)),
    ),
  ];
}

function lookupsOf(collection: string, { indexes, unique, sums }: CollectionRules): string[] {
  return [
    ...[...indexes.keys()].map((name) => `${unique.has(name) ? "unique " : ""}index ${collection}.${name}`),
    ...sums.map((field) => `sum ${collection}.${field}`),
  ];
}

function clientsOf({ version, commands, queries }: Contract, next: Contract): string[] {
  const subject = `open pages and other clients of version ${version}`;
  const calls = [...commands, ...queries].filter(([, { isInternal }]) => !isInternal).map(([name]) => name);
  const refused = calls.filter((name) => routeOf(next, "calls", version, name) === null);
  const unread = [...next.events.keys()].filter(
    (type) => !(Number(unchangedSince(next, type)) <= Number(version)),
  );
  const lines = [
    ...listing(`${subject} get OTHER_VERSION for these calls, unless fromPrevious takes them`, refused),
    ...listing(`${subject} get OTHER_VERSION if they read these events`, unread),
  ];
  if (lines.length === 0) lines.push(`${subject} go on working`);
  if (next.convertsData && !next.fromPrevious)
    lines.push(
      'the data is converted: if the values of calls and events keep their meaning, write fromPrevious: "unchanged"',
    );
  const taken = next.fromPrevious ? [] : calls.filter((name) => !refused.includes(name));
  return [
    ...lines,
    ...listing(
      "takes these old calls by their names alone, as they have no JSON Schema to compare",
      taken.filter((name) => !hasJsonSchema(next, name)),
    ),
  ];
}

function hasJsonSchema({ commands, queries }: Contract, name: string): boolean {
  const schema = (commands.get(name) ?? queries.get(name))?.schema;
  return schema !== undefined && jsonSchemaOf(schema, "input") !== undefined;
}

function listing(predicate: string, names: readonly string[]): string[] {
  return names.length === 0 ? [] : [`${predicate}: ${names.join(", ")}`];
}
