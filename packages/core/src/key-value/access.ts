import { compareBytes, joinBytes } from "../kernel/bytes.ts";
import type { Digest } from "../kernel/ids.ts";
import { quoted, RESERVED } from "../service/storage/entries.ts";
import { toHex } from "../wire/hex.ts";
import { decodeUtf8, encodeUtf8, isUtf8 } from "../wire/utf8.ts";
import { type Interval, intervalOf, type Selection } from "./bytes.ts";
import { StoreRefusal } from "./refusal.ts";

/** Lets clients read, or read and write, the keys that begin with some prefixes. */
export interface AccessRule {
  readonly clients: readonly Digest[] | "anyone";
  readonly read: readonly string[];
  readonly write: readonly string[];
}

export type Right = "read" | "write";

/** A right to read or to write the keys of one interval. */
interface Grant extends Interval {
  readonly right: Right;
}

/** The maximum number of granted prefixes that the message of a refusal lists. */
const LISTED_MAX = 3;

/**
 * The rights of one client. Every `check` method throws a {@link StoreRefusal} if the client lacks the right.
 */
export class Rights {
  readonly #client: Digest;
  readonly #grants: readonly Grant[];

  constructor(client: Digest, grants: readonly Grant[]) {
    this.#client = client;
    this.#grants = grants;
  }

  /**
   * Whether one granted prefix covers all keys in `[start, end)`. Without `end`, only the key `start` is
   * tested.
   */
  allows(right: Right, start: Uint8Array, end: Uint8Array = joinBytes(start, [0])): boolean {
    const covers = (grant: Grant): boolean =>
      compareBytes(grant.start, start) <= 0 && compareBytes(end, grant.end) <= 0;
    return this.#grants.some((grant) => includes(grant, right) && covers(grant));
  }

  /** The keys from `from` on for which the client has a right, as ascending intervals that do not overlap. */
  *intervalsFrom(right: Right, from: Uint8Array): Iterable<Interval> {
    const grants = this.#grants.filter((grant) => includes(grant, right));
    let reached = from;
    for (const { start, end } of grants.sort((a, b) => compareBytes(a.start, b.start))) {
      if (compareBytes(end, reached) <= 0) continue;
      yield { start: compareBytes(start, reached) > 0 ? start : reached, end };
      reached = end;
    }
  }

  checkKey(right: Right, key: Uint8Array): void {
    if (this.allows(right, key)) return;
    const named = isUtf8(key) ? `the key ${quoted(decodeUtf8(key))}` : "this binary key";
    throw this.#refusal(right, `${right} ${named}`);
  }

  checkSelection(right: Right, selection: Selection): void {
    const { start, end } = intervalOf(selection);
    if (this.allows(right, start, end)) return;
    const { prefix, from, to } = selection;
    const bounds = `${from === "" ? "" : ` from ${quoted(from)}`}${to === null ? "" : ` to ${quoted(to)}`}`;
    throw this.#refusal(right, `${right} all keys with the prefix ${quoted(prefix)}${bounds}`);
  }

  checkInterval(right: Right, { start, end }: Interval): void {
    if (!this.allows(right, start, end)) throw this.#refusal(right, `${right} all keys of this range`);
  }

  /** Checks an action that concerns no particular key: the client needs the right for at least one prefix. */
  checkAny(right: Right, action: string): void {
    if (!this.#grants.some((grant) => includes(grant, right))) throw this.#refusal(right, action);
  }

  #refusal(right: Right, action: string): StoreRefusal {
    const prefixes = this.#grants
      .filter((grant) => includes(grant, right))
      .map(({ start }) => decodeUtf8(start));
    const listed = [
      ...prefixes.slice(0, LISTED_MAX).map(quoted),
      ...(prefixes.length > LISTED_MAX ? ["…"] : []),
    ];
    const granted =
      listed.length === 0
        ? "no prefix"
        : `only the prefix${listed.length > 1 ? "es" : ""} ${listed.join(", ")}`;
    const client = toHex(this.#client);
    return new StoreRefusal(
      "ACCESS_DENIED",
      `the client ${client} may not ${action}: the access rules let this client ${right} ${granted}`,
    );
  }
}

/** The rights of everybody in a store without rules. */
export const ALL_RIGHTS: Rights = new Rights("", grantsOf({ clients: "anyone", read: [], write: [""] }));

/** The access rules of a store. Access that no rule grants is denied. */
export class AccessRules {
  readonly #grantsToAnyone: readonly Grant[];
  readonly #byClient = new Map<Digest, readonly Grant[]>();

  constructor(rules: readonly AccessRule[]) {
    this.#grantsToAnyone = rules.filter(({ clients }) => clients === "anyone").flatMap(grantsOf);
    for (const rule of rules) {
      const grants = grantsOf(rule);
      for (const client of rule.clients === "anyone" ? [] : new Set(rule.clients)) {
        this.#byClient.set(client, [...grants, ...(this.#byClient.get(client) ?? this.#grantsToAnyone)]);
      }
    }
  }

  of(client: Digest): Rights {
    return new Rights(client, this.#byClient.get(client) ?? this.#grantsToAnyone);
  }
}

function grantsOf(rule: AccessRule): Grant[] {
  return (["write", "read"] as const).flatMap((right) =>
    rule[right].map((prefix) => ({ right, start: encodeUtf8(prefix), end: endOfPrefix(encodeUtf8(prefix)) })),
  );
}

/**
 * The lowest bytes above all keys with a prefix, so that the prefix "a/" covers the range from "a/" to "a0".
 */
function endOfPrefix(prefix: Uint8Array): Uint8Array {
  const last = prefix.at(-1);
  return joinBytes(prefix.subarray(0, -1), [last === undefined ? RESERVED : last + 1]);
}

/**
 * Whether a grant gives a right. Writing includes reading, because results of writes and conditions reveal
 * values.
 */
function includes(grant: Grant, right: Right): boolean {
  return right === "read" || grant.right === "write";
}
