import type { Service } from "@destiny/core/service/interface/service";
import type { UploadChecks } from "@destiny/core/service/values/declared/references";
import type { SealedFunction } from "@destiny/core/service/values/declared/sealed-places";

/** What a client checks its calls and uploads against, of the version that is running. */
export interface ServiceChecks extends UploadChecks {
  /** All that a client may call. Empty if no argument has a sealed value or an attachment. */
  readonly functions: readonly SealedFunction[];
  /** Undefined if the service describes none. */
  readonly version?: string | undefined;
}

/** The part of a service's description that the checks need, without the version. */
export function checksOf(service: Pick<Service, "describe">): ServiceChecks {
  try {
    const { functions = [], formerFunctions = [], uploads, needsUploadKind } = service.describe?.() ?? {};
    const all = [...functions.map(({ name, sealed }) => ({ name, sealed })), ...formerFunctions];
    return { functions: all.some(({ sealed }) => sealed !== undefined) ? all : [], uploads, needsUploadKind };
  } catch {
    // A service without a description can still be called.
    return { functions: [] };
  }
}
