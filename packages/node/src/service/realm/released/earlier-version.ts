import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { present } from "@destiny/core/kernel/invariant";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { OrderedReads, PagedState } from "@destiny/core/service/interface/service";
import type { ServiceLevels, ServiceRules } from "@destiny/core/service/interface/service-rules";
import type { Json } from "@destiny/core/service/values/canonical-json";
import type { Contract } from "@destiny/core/service/versions/contract";
import type { OrderedQuery } from "../../../observability/query-report.ts";
import { inScope } from "../../built-ins/command-scope.ts";
import { runGuarded } from "../../guard/guarded-invocation.ts";
import { withoutOutput } from "../machine-modules.ts";
import { queryNameOf } from "../query-name.ts";
import { type Evaluation, LENIENT, type RealmVersion } from "../realm-program.ts";
import { orderedQueriesOf } from "./ordered-queries.ts";

type Running = {
  version: RealmVersion;
  contract: Contract;
  levels: ServiceLevels;
  hasDeclaredQueries: boolean;
};

/** A larger first state would take too long to make at each checkpoint. */
const REPEATED_STATE_BYTES_MAX = 65_536;

/** A version with rules before "0.6" in the realm, or why it cannot run there. */
export function placeEarlier(found: Omit<RealmVersion, "rules">, rules: ServiceRules): RealmVersion | string {
  if (!rules.guardedResources && found.program.hasMachineModule)
    return "it imports a module of Node that reaches the machine, which its rules let commands use";
  return { ...found, rules: { ...LENIENT, isCounted: rules.countedCalls } };
}

/** What a `RealmService` does only under rules before "0.7". */
export class EarlierVersion {
  readonly orderedQueries: readonly OrderedQuery[];
  /** Under rules before "0.6", all verified reads are ordered. */
  readonly readsWithSlot: Required<OrderedReads>;
  /** Whether the state may have changed since the local evaluation began. */
  hasChanged = false;
  /** The founding data with which `initial` is repeated. */
  founding: Json | undefined;
  /** Releases up to 0.5.0 ran `initial` at each start, so a program may fill its modules' tables there. */
  readonly #repeatsInitial: boolean;
  readonly #service: Running;

  constructor(service: Running, first: PagedState) {
    const { version, contract, hasDeclaredQueries } = service;
    this.#service = service;
    this.#repeatsInitial = !version.rules.isStrict && isSmall(first);
    this.orderedQueries = hasDeclaredQueries ? [] : orderedQueriesOf(version.program.modules, contract);
    const names = new Set<string | undefined>(this.orderedQueries.map(({ name }) => name));
    this.readsWithSlot = {
      verified: !version.rules.isStrict || (names.size > 0 && names.size === contract.queries.size),
      includes: (question) => names.size > 0 && names.has(queryNameOf(contract, question)),
    };
  }

  /** Whether this question, or else any, may find a cache of an earlier state in the local evaluation. */
  isOutdatedFor(question?: Uint8Array): boolean {
    if (!this.hasChanged) return false;
    return question ? this.readsWithSlot.includes(question) : this.orderedQueries.length > 0;
  }

  /** Returns false, and forgets the founding data, if that data does not fit this version or gives a large state. */
  repeatInitial({ line }: Evaluation): boolean {
    if (!this.#repeatsInitial) return true;
    const { featureLevel = NEWEST_FEATURE_LEVEL, serviceLevel, realmLevel } = this.#service.levels;
    const version = present(line[this.#service.version.place], "the running version");
    let fits = true;
    withoutOutput(() => {
      const { state } = inScope("replica", () => version.create());
      if (this.founding === undefined) return;
      try {
        runGuarded(undefined, () =>
          state.setFeatureLevel?.(featureLevel, this.founding, false, serviceLevel, realmLevel),
        );
        fits = isSmall(state);
      } catch (error) {
        if (!(error instanceof ConfigurationError)) throw error;
        fits = false;
      }
    });
    if (!fits) this.founding = undefined;
    return fits;
  }
}

function isSmall(state: PagedState): boolean {
  let room = REPEATED_STATE_BYTES_MAX;
  for (let index = 0; index < state.pageCount && room >= 0; index += 1) room -= state.page(index).length;
  return room >= 0;
}
