import { decodeJson } from "../values/canonical-json.ts";
import type { SourcePlace } from "../values/function-guard.ts";
import { INHERITED_NAMES, type InheritedMembers } from "../values/inherited-members.ts";

const COMPARED_WITH_NOTHING = /^[?.]*constructor\s*(?:[!=]==?\s*(?:undefined|null|void 0)\b|\?(?!\.)|\|\|)/;
const CONDITION = /(?:!|\bif\s*\()\s*[\w$.?[\]]+$/;
const COMPARED_WITH_VALUE = /[!=]=\s*[\w$.?[\]]+$/;

/**
 * Whether code asks if an object has the field `constructor`. A service that names no rules may have been
 * written for 0.4.0, whose objects inherit nothing. With 0.5.0, such a test has no use.
 */
export function isTestForField({ before, after }: SourcePlace): boolean {
  if (COMPARED_WITH_NOTHING.test(after)) return !COMPARED_WITH_VALUE.test(before);
  return /^[?.]*constructor\s*[),;]/.test(after) && CONDITION.test(before);
}

/**
 * The rule of 0.5.0: a member is inherited unless its name is in the call's argument, or in a text that the
 * call has read from the state.
 */
export class GuessedMembers implements InheritedMembers {
  #call: Uint8Array | undefined;
  /** Data is searched only when a member is looked up, which few calls do. */
  readonly #unsearched = new Set<string>();
  readonly #hidden = new Set<string>();

  /** `call` is the JSON of the call. */
  constructor(call?: Uint8Array) {
    this.#call = call;
  }

  noteText(text: string): void {
    if (text.length >= "valueOf".length) this.#unsearched.add(text);
  }

  has(name: string): boolean {
    if (!INHERITED_NAMES.has(name)) return false;
    if (this.#call !== undefined) this.#search(decodeJson(this.#call));
    this.#call = undefined;
    for (const text of this.#unsearched) this.#search(text);
    this.#unsearched.clear();
    return !this.#hidden.has(name);
  }

  #search(value: unknown): void {
    if (typeof value === "string") {
      // Services cut, normalise and clean a text, or turn it into lower case, before they look it up.
      const letters = value.normalize("NFKD").replace(/[^a-zA-Z]+/g, "");
      for (const name of INHERITED_NAMES) if (letters.includes(name)) this.#hidden.add(name);
      if (/constructor/i.test(letters)) this.#hidden.add("constructor");
    } else if (typeof value === "object" && value !== null) {
      for (const each of Object.entries(value).flat()) this.#search(each);
    }
  }
}
