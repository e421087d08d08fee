// The names of clients' keys (docs/design.md#client-policy).

import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { ClientNames, Genesis, GenesisClientPolicy, IssuingKeys } from "./genesis.ts";

const NAME_LENGTH_MAX = 64;
const KEY_LIKE = /[0-9a-f]{32}|[0-9a-z]{40}/i;
const NAME = /^[\p{L}\p{Nd}][\p{L}\p{M}\p{Nd} .,_&'@+()-]*$/u;
const INVISIBLE = /\p{Default_Ignorable_Code_Point}/u;
/** Pairs of a Cyrillic, Greek or ASCII character and the Latin letter that it looks like. */
const LOOK_ALIKES = new Map(
  [
    "АA ВB ЕE КK МM НH ОO РP СC ТT УY ХX ЅS Іl ЈJ аa еe оo рp сc уy хx ѕs іi јj һh ԁd ӏl",
    "ΑA ΒB ΕE ΖZ ΗH Ιl ΚK ΜM ΝN ΟO ΡP ΤT ΥY ΧX οo νv",
    "Il 1l 0O",
  ].flatMap((pairs) => pairs.split(" ").map((pair) => [pair.charAt(0), pair.charAt(1)] as const)),
);

/**
 * Reads a name as people type it: in any Unicode form, and with any spaces. `place` begins the message of the
 * error.
 */
export function readName(text: string, place: string): string {
  const name = normalized(text);
  const rule = brokenRuleOf(name);
  if (rule === null) return name;
  throw new ConfigurationError(`${place} has an invalid name: ${rule}`);
}

/** Collects pairs of a key and its name. Throws {@link ConfigurationError} if they are ambiguous. */
export function collectNames(pairs: Iterable<readonly [string, string]>): ClientNames {
  const names: Record<string, string> = {};
  for (const [key, name] of pairs) {
    const earlier = names[key] ?? name;
    if (earlier !== name)
      throw new ConfigurationError(
        `one key has the names ${quoteName(earlier)} and ${quoteName(name)}: keep one`,
      );
    names[key] = name;
  }
  const mistake = mistakeInNames(names);
  if (mistake === null) return names;
  throw new ConfigurationError(mistake);
}

/** The earlier names with the given ones, which win. Throws {@link ConfigurationError} if two look alike. */
export function mergeNames(earlier: ClientNames = {}, given: ClientNames = {}): ClientNames {
  return Object.keys(given).length === 0 ? earlier : collectNames(Object.entries({ ...earlier, ...given }));
}

/** The policy with exactly these names. Without names it has no such field, and so keeps its digest. */
export function withNames(admission: GenesisClientPolicy, names: ClientNames = {}): GenesisClientPolicy {
  const { names: _, ...keys } = admission;
  return Object.keys(names).length === 0 ? keys : { ...keys, names };
}

/** The names that a service can see as `callerName`: those of keys, and those of issuers. */
export function namesIn({
  names = {},
  issuers = {},
}: Pick<GenesisClientPolicy, "names" | "issuers">): Set<string> {
  return new Set([...Object.values(names), ...Object.keys(issuers)]);
}

/**
 * Why a person could misread these names; null if there is no reason. The answer depends on Node's version of
 * Unicode, so only the operator's tools ask.
 */
export function mistakeInNames(names?: ClientNames, issuers?: IssuingKeys): string | null {
  const byLook = new Map<string, string>();
  for (const name of namesIn({ names, issuers })) {
    const rule = brokenRuleOf(name);
    if (rule !== null) return `the name ${quoteName(name)} is invalid: ${rule}`;
    for (const look of looksOf(name)) {
      const other = byLook.get(look);
      if (other !== undefined)
        return `the names ${quoteName(other)} and ${quoteName(name)} look alike: spell them the same, or clearly differently`;
      byLook.set(look, name);
    }
  }
  return null;
}

/** The checks of replicas, which are equal on all versions of Node. Throws {@link ConfigurationError}. */
export function checkClientNames(genesis: Genesis): void {
  const { names } = genesis.admission;
  if (names === undefined) return;
  for (const [key, name] of Object.entries(names)) {
    const rule = brokenPortableRuleOf(name);
    if (rule !== null) throw new ConfigurationError(`admission.names.${key} is invalid: ${rule}`);
  }
}

/** A name in quotes. In an invalid name, all characters outside ASCII are escaped. */
export function quoteName(name: string): string {
  const quoted = JSON.stringify(name);
  if (brokenRuleOf(name) === null) return quoted;
  return quoted.replaceAll(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** A key, followed by its name if it has one. */
export function keyWithName(key: string, { names }: GenesisClientPolicy): string {
  const name = names?.[key];
  return name === undefined ? key : `${key} ${quoteName(name)}`;
}

function normalized(text: string): string {
  return text.normalize("NFC").replaceAll(/\s+/g, " ").replaceAll("’", "'").trim();
}

/** The rule of replicas that a name breaks; null if it breaks none. */
export function brokenPortableRuleOf(name: string): string | null {
  if (name === "" || name.length > NAME_LENGTH_MAX) return `a name has 1 to ${NAME_LENGTH_MAX} characters`;
  return KEY_LIKE.test(name) ? "a name must not look like the id of a key" : null;
}

function brokenRuleOf(name: string): string | null {
  const isPlain = NAME.test(name) && !INVISIBLE.test(name) && name === normalized(name);
  const rule =
    "a name begins with a letter or digit, and has only those, single spaces and . , _ - & ' @ + ( )";
  return brokenPortableRuleOf(name) ?? (isPlain ? null : rule);
}

/** Two names that share one of these texts differ only in punctuation, and in case or look-alike letters. */
function looksOf(name: string): string[] {
  const words = name
    .normalize("NFKD")
    .replaceAll(/[ .,_'-]+/g, " ")
    .trim();
  const shapes = [...words].map((character) => LOOK_ALIKES.get(character) ?? character);
  return [`case ${words.toUpperCase()}`, `shape ${shapes.join("")}`];
}
