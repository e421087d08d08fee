import type { SealedFunction } from "@destiny/core/service/values/declared/sealed-places";
import type { KeyOpener } from "./key-opener.ts";

/** What a connection needs to seal and to open. */
export interface SealingAccess {
  /** What a service sees as this client's `callerName`. */
  writer(): Promise<string>;
  /** The verified public keys, by organisation. `organisations` are those whose keys are needed. */
  publicKeys(organisations?: readonly string[]): Promise<ReadonlyMap<string, string>>;
  /** All that a client may call in the running service. Empty if no argument has a sealed value. */
  functions?(): Promise<readonly SealedFunction[]>;
  /** Absent if the client has neither its organisation's key nor a gateway that opens for it. */
  readonly opener?: KeyOpener | undefined;
}
