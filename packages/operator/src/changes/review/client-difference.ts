import { isDeepStrictEqual } from "node:util";
import { ANYONE } from "@destiny/node/genesis/access-rules";
import { keyWithName, mistakeInNames, namesIn, quoteName } from "@destiny/node/genesis/client-names";
import { namedKeysOf, policyTestOf } from "@destiny/node/genesis/client-policy";
import { memberOf } from "@destiny/node/genesis/epoch";
import type { Genesis, GenesisClientPolicy } from "@destiny/node/genesis/genesis";
import { issuersOf, organisationsById } from "@destiny/node/genesis/issuers";
import { withGateways } from "../gateway-keys.ts";

/** For each client that the access rules name, its rights in words, such as `read "public/"`. */
type Grants = Map<string, Set<string>>;

/**
 * A line for each key that a change admits, removes or names, and for each client whose rights it alters. A
 * gateway's key that only follows its member gets no line, except for its name.
 */
export function describeClientChanges(current: Genesis, next: Genesis): string[] {
  const before = withGateways(current, next);
  return [
    ...describeOrganisationShares(current, next),
    ...describeAdmission(before, next),
    ...describeNames(current, next),
    ...describeAccess(before, next),
  ];
}

function describeAdmission({ admission: before }: Genesis, next: Genesis): string[] {
  const after = next.admission;
  const wasAdmitted = policyTestOf(before);
  const isAdmitted = policyTestOf(after);
  const named = [...new Set([...namedKeysOf(after), ...namedKeysOf(before)])];
  const lines = (was: boolean, is: boolean, words: string): string[] =>
    named
      .filter((key) => wasAdmitted(key) === was && isAdmitted(key) === is)
      .map((key) => `${nameOf(key, next)} ${words}`);
  const changed = [...lines(false, true, "is added"), ...lines(true, false, "is removed")];
  if (before.type === after.type) return changed;
  if (after.type === "anyone") {
    const warning = "WARNING: the cluster admits anyone, in place of a list of keys";
    return [warning, ...changed, ...lines(false, false, "stays removed")];
  }
  const heading = "the cluster admits only listed keys, in place of anyone: all other keys are removed";
  return [heading, ...changed, ...lines(true, true, "is added to the list")];
}

function describeNames(current: Genesis, next: Genesis): string[] {
  const before = current.admission.names ?? {};
  const after = next.admission.names ?? {};
  const known = namesIn(current.admission);
  const lines = Object.keys({ ...after, ...before }).flatMap((key) => {
    const was = before[key];
    const is = after[key];
    if (was === is) return [];
    const client = gatewayOf(key, next) ?? `client ${key}`;
    return [
      ...(was === undefined ? [] : [`${client} loses the name ${quoteName(was)}`]),
      ...(is === undefined
        ? []
        : [`${client} gets the ${known.has(is) ? "existing" : "new"} name ${quoteName(is)}`]),
    ];
  });
  lines.push(...describeIssuerChanges(current.admission, next.admission));
  const mistake = lines.length === 0 ? null : mistakeInNames(after, next.admission.issuers);
  return mistake === null ? lines : [`WARNING: ${mistake}`, ...lines];
}

function describeAccess(before: Genesis, next: Genesis): string[] {
  if (isDeepStrictEqual(before.access, next.access)) return [];
  if (next.access === undefined)
    return ["WARNING: the access rules are dropped, so every client may read and write every key"];
  const was = grantsOf(before);
  const is = grantsOf(next);
  const lines = [...new Set([...is.keys(), ...was.keys()])].flatMap((client) => {
    const line = (verb: string, own: Grants, other: Grants): string[] => {
      const rights = [...(own.get(client) ?? [])].filter((right) => !other.get(client)?.has(right));
      return rights.length === 0
        ? []
        : [`access rules: ${nameOf(client, next)} ${verb} ${rights.join(", ")}`];
    };
    return [...line("gains", is, was), ...line("loses", was, is)];
  });
  if (before.access === undefined)
    return ["access rules begin: whatever they do not grant is denied", ...lines];
  return lines.length > 0 ? lines : ["access rules: they are written differently, and grant the same"];
}

function grantsOf({ access = [] }: Genesis): Grants {
  const grants: Grants = new Map();
  for (const rule of access) {
    const rights = (["read", "write"] as const).flatMap((right) =>
      rule[right].map((prefix) => `${right} ${prefix === "" ? '"" (all keys)' : JSON.stringify(prefix)}`),
    );
    for (const client of rule.clients)
      grants.set(client, new Set([...(grants.get(client) ?? []), ...rights]));
  }
  return grants;
}

function nameOf(key: string, genesis: Genesis): string {
  return key === ANYONE
    ? ANYONE
    : (gatewayOf(key, genesis) ?? `client ${keyWithName(key, genesis.admission)}`);
}

function gatewayOf(key: string, { replicas }: Genesis): string | undefined {
  const owner = replicas.find(({ gatewayKey }) => gatewayKey === key);
  return owner && `the gateway of replica ${memberOf(owner)}`;
}

/** The lines for each issuing key that a change approves, replaces or removes. */
function describeIssuerChanges(current: GenesisClientPolicy, next: GenesisClientPolicy): string[] {
  const before = issuersOf(current);
  const after = issuersOf(next);
  const known = namesIn(current);
  return [...new Set([...after.keys(), ...before.keys()])].flatMap((organisation) => {
    const was = before.get(organisation);
    const is = after.get(organisation);
    const name = quoteName(organisation);
    if (was === is) return [];
    const removal =
      was === undefined ? [] : [`issuer ${was} of ${name} is removed: all certificates of ${name} end`];
    if (is === undefined) return removal;
    const power = `can admit any number of keys as ${name}, with any user and roles`;
    if (!known.has(organisation))
      return [`issuer ${is} is added for the new name ${name}`, `that issuer ${power}`];
    return [
      ...removal,
      `issuer ${is} is added for the existing name ${name}`,
      `WARNING: that issuer ${power}. Ask ${name} whether the key is theirs`,
    ];
  });
}

/** Names the organisations whose shares change, because the parameter `shares` has only their ids. */
function describeOrganisationShares(current: Genesis, next: Genesis): string[] {
  return [...organisationsById(next.admission)]
    .filter(([id]) => current.parameters.shares?.[id] !== next.parameters.shares?.[id])
    .map(([id, name]) => `shares: ${id} stands for all users of ${quoteName(name)}`);
}
