import type { Rules } from "@destiny/core/kernel/rules";
import type { Resource } from "@destiny/core/service/resources";
import type { HostLog } from "../observability/host-log.ts";
import { inScope } from "./built-ins/command-scope.ts";

/**
 * Records what a service below feature level 5 uses of its machine, so that raising the level does not break
 * the service.
 */
export class ResourceUses {
  readonly #log: HostLog;
  /** The first use of each resource. */
  readonly #uses = new Map<Resource, string>();

  constructor(log: HostLog) {
    this.#log = log;
  }

  readonly note = (resource: Resource, name: string): void => {
    if (this.#uses.has(resource)) return;
    this.#uses.set(resource, name);
    inScope("replica", () =>
      this.#log("warn", "the service uses its machine, which feature level 5 refuses", {
        resource,
        use: name,
      }),
    );
  };

  /**
   * Why this version of the service is not ready for these rules; null if no use was seen that they refuse.
   */
  flawAt(rules: Rules): string | null {
    if (!rules.guardedResources || this.#uses.size === 0) return null;
    return (
      `the service has used ${[...this.#uses.values()].join(", ")}, which feature level 5 refuses: ` +
      `first upgrade to a version without that use, or with allow: ${JSON.stringify([...this.#uses.keys()])}`
    );
  }
}
