import { isKeyValue } from "@destiny/core/key-value/key-value";
import type { ReplayedEpoch } from "../history/replay-observer.ts";
import type { ListedCall } from "./listed-call.ts";

const FILTERS = ["caller", "organisation", "user", "command"] as const;
type Filter = (typeof FILTERS)[number];

/** For each filter, the names of which a call must have one. */
export type WantedNames = { readonly [filter in Filter]?: readonly string[] | undefined };

/** A filter that names nothing known. */
export interface UnknownName {
  readonly filter: Filter | "entry";
  readonly name: string;
  readonly message: string;
}

const ON_USERS = ["register", "signOut", "revoke", "reinstate", "replace"].map((type) => `users.${type}`);
const OF_STORE = [
  "put",
  "delete",
  "deleteRange",
  "transaction",
  "grant",
  "keepAlive",
  "revoke",
  "expire",
  "etcd",
];
/** The beginning of an id selects it from this length on. */
const ID_LENGTH_MIN = 8;
const SHOWN_NAMES_MAX = 30;

const FITS: Readonly<Record<Filter, (call: Partial<ListedCall>, name: string) => boolean>> = {
  caller: ({ caller, key, organisation }, name) =>
    organisation === name ||
    (name.length >= ID_LENGTH_MIN && [caller, key].some((id) => id?.startsWith(name.toLowerCase()))),
  organisation: ({ organisation }, name) => organisation === name,
  user: ({ user }, name) => user === name,
  command: ({ command }, name) => command === name,
};

/** Selects calls by their callers and commands, and finds the names that neither a call nor an epoch has. */
export class NameFilters {
  readonly #wanted: WantedNames;
  #unseen: readonly (readonly [Filter, string])[];
  readonly #organisations = new Set<string>();
  readonly #commands = new Set<string>();

  constructor(wanted: WantedNames) {
    this.#wanted = wanted;
    this.#unseen = FILTERS.flatMap((filter) => (wanted[filter] ?? []).map((name) => [filter, name] as const));
  }

  get unknown(): UnknownName[] {
    return this.#unseen.map(([filter, name]) => ({
      filter,
      name,
      message: `the history has no ${filter} ${JSON.stringify(name)}${this.#adviceFor(filter)}`,
    }));
  }

  /** Notes the names that an epoch declares. */
  enter({ genesis: { admission }, service }: ReplayedEpoch): void {
    const { names = {}, issuers = {} } = admission;
    const { functions = [], internalCommands = [] } = service.describe?.() ?? {};
    const declared = functions.filter(({ kind }) => kind === "command").map(({ name }) => name);
    for (const name of isKeyValue(service) ? OF_STORE : [...declared, ...internalCommands])
      this.#commands.add(name);
    for (const name of [...Object.values(names), ...Object.keys(issuers)]) this.#organisations.add(name);
    const admitted = admission.type === "list" ? admission.clients : [];
    for (const key of [...admitted, ...Object.keys(names), ...Object.values(issuers)]) this.#see({ key });
    for (const command of [...this.#commands, ...ON_USERS]) this.#see({ command });
    for (const organisation of this.#organisations) this.#see({ organisation });
  }

  selects(call: ListedCall): boolean {
    this.#see(call);
    return FILTERS.every((filter) => this.#wanted[filter]?.some((name) => FITS[filter](call, name)) ?? true);
  }

  #see(call: Partial<ListedCall>): void {
    this.#unseen = this.#unseen.filter(([filter, name]) => !FITS[filter](call, name));
  }

  #adviceFor(filter: Filter): string {
    if (filter === "user")
      return ": give the opaque id, which destiny users status SUBJECT shows to the user's organisation";
    if (filter === "caller")
      return `: give a name, or at least the first ${ID_LENGTH_MIN} digits of a key's id`;
    const known = [...(filter === "command" ? this.#commands : this.#organisations)];
    if (known.length === 0) return "";
    return `: it has ${known.slice(0, SHOWN_NAMES_MAX).join(", ")}${known.length > SHOWN_NAMES_MAX ? ", …" : ""}`;
  }
}
