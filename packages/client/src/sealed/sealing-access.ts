import type { PublicKeys } from "@destiny/core/service/values/declared/sealed-value";
import type { KeyOpener } from "./key-opener.ts";
import type { ServiceChecks } from "./service-checks.ts";

/** What a connection needs to seal and to open. */
export interface SealingAccess {
  /** What a service sees as this client's `callerName`. */
  writer(): Promise<string>;
  /** The verified public keys, by organisation. `organisations` are those whose keys are needed. */
  publicKeys(organisations?: readonly string[]): Promise<PublicKeys>;
  /** What the running service takes. The answer may be a minute old, unless `isFresh` is set. */
  checks?(
    isFresh: boolean,
    limits?: { readonly timeoutMillis: number; readonly signal?: AbortSignal | undefined },
  ): Promise<ServiceChecks>;
  /** Absent if the client has neither its organisation's key nor a gateway that opens for it. */
  readonly opener?: KeyOpener | undefined;
}
