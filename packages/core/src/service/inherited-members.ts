import { decodeJson } from "./canonical-json.ts";

/** The standard members of `Object.prototype`. A list, because a program may add others. */
const NAMES: ReadonlySet<string> = new Set([
  ...["constructor", "hasOwnProperty", "isPrototypeOf", "propertyIsEnumerable"],
  ...["toLocaleString", "toString", "valueOf"],
]);

/**
 * Decides what the objects of a plain state inherit during one call. Libraries need `constructor`, but
 * `balances[name]` must stay undefined if a client passes that name. So a member is inherited unless its name
 * is in the call's argument, or in a text that the call has read from the state (docs/adr/libraries.md).
 */
export class InheritedMembers {
  #call: Uint8Array | undefined;
  /** Data is searched only when a member is looked up, which few calls do. */
  readonly #unsearched = new Set<string>();
  readonly #hidden = new Set<string>();

  /** `call` is the JSON of the call. */
  constructor(call?: Uint8Array) {
    this.#call = call;
  }

  /** Notes a text that the call has read from the state. */
  noteText(text: string): void {
    if (text.length >= "valueOf".length) this.#unsearched.add(text);
  }

  has(name: string): boolean {
    if (!NAMES.has(name)) return false;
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
      for (const name of NAMES) if (letters.includes(name)) this.#hidden.add(name);
      if (/constructor/i.test(letters)) this.#hidden.add("constructor");
    } else if (typeof value === "object" && value !== null) {
      for (const each of Object.entries(value).flat()) this.#search(each);
    }
  }
}
