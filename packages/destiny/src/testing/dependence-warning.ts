import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { PagedState } from "@destiny/core/service/service";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import {
  type CheckedCall,
  DEPENDENCE_ADVICE,
  type Dependence,
  DependenceCheck,
} from "@destiny/node/dependence/dependence-check";
import { functionNameOf } from "@destiny/node/service/output/function-name";
import { withoutOutput } from "@destiny/node/service/realm/machine-modules";
import { RealmService, type RealmVersion } from "@destiny/node/service/realm/realm-service";
import { placeQuietly } from "./test-realm.ts";
import { warn } from "./test-warnings.ts";

/** A call of a test. */
export type TestedCall = Omit<CheckedCall, "onDependence">;

/** Checked calls of each function in all tests of a process. Few, because existing tests have time limits. */
const CHECKED_CALLS = 10;
const SHOWN_LENGTH_MAX = 200;

const checkedCalls = new WeakMap<ServiceVersion, Map<string | null, number>>();

/** Names a function that depends on a module's variable. */
export function describeDependence(
  { method, body }: TestedCall,
  { difference, results }: Dependence,
): string {
  const [used, fresh] = results.map((text) => text.slice(0, SHOWN_LENGTH_MAX));
  return (
    `the ${method === "apply" ? "command" : "query"} ${functionNameOf(body)} depends on a module's variable. ` +
    `With newly loaded modules, the call ${difference}${used === fresh ? "" : `: ${fresh} instead of ${used}`}. ` +
    DEPENDENCE_ADVICE
  );
}

/** Repeats in the realm the calls of a service that shares the test's modules, and warns of a dependence. */
export class DependenceWarning {
  readonly #state: PagedState;
  readonly #calls: Map<string | null, number>;
  readonly #placed: RealmVersion | undefined;
  #check: DependenceCheck | undefined;

  constructor(version: ServiceVersion, state: PagedState) {
    this.#placed = placeQuietly(version);
    this.#state = state;
    this.#calls = checkedCalls.get(version) ?? new Map();
    checkedCalls.set(version, this.#calls);
  }

  /** Runs the test's own function once, and returns or throws what that does. */
  run(call: TestedCall): Uint8Array {
    const name = functionNameOf(call.body);
    const count = this.#calls.get(name) ?? 0;
    if (this.#placed === undefined || count >= CHECKED_CALLS) {
      this.#check?.skip();
      return call.run(call.invocation);
    }
    this.#calls.set(name, count + 1);
    let finish = (): Uint8Array => call.run(call.invocation);
    const run: TestedCall["run"] = (invocation) => {
      finish = settled(() => call.run(invocation));
      return finish();
    };
    const onDependence = (dependence: Dependence): void => {
      this.#calls.set(name, CHECKED_CALLS);
      warn(describeDependence(call, dependence));
    };
    try {
      this.#check ??= this.#createCheck(this.#placed);
      return this.#check.run({ ...call, run, onDependence });
    } catch {
      // The check itself may fail, for example if `initial` needs a mock.
      return finish();
    }
  }

  #createCheck(placed: RealmVersion): DependenceCheck {
    const service = withoutOutput(() => new RealmService(placed));
    service.levels = { featureLevel: NEWEST_FEATURE_LEVEL };
    return new DependenceCheck(service, this.#state);
  }
}

/** Runs a function, and gives another that returns or throws the same. */
function settled<Result>(run: () => Result): () => Result {
  try {
    const result = run();
    return () => result;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}
