import { checksOf, type ServiceChecks } from "@destiny/client/sealed/service-checks";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import type { PagedState, Service } from "@destiny/core/service/interface/service";
import type { Converters } from "@destiny/core/service/versions/convertible";
import { lineOf, type ServiceVersion } from "@destiny/core/service/versions/versions";
import { withDeterminismGuard } from "@destiny/runtime/determinism/guard/determinism-guard";
import { functionNameOf } from "@destiny/runtime/determinism/output/function-name";
import { type CheckedCall, DependenceCheck } from "@destiny/runtime/execution/dependence/dependence-check";
import { saveState } from "@destiny/runtime/execution/dependence/saved-state";
import { RealmService } from "@destiny/runtime/realm/realm-service";
import { afterRunning, placeForTest } from "./test-realm.ts";

/** So many first calls of each function are checked, and then one in so many. */
const CHECKED_CALLS = 50;
const SHOWN_LENGTH_MAX = 200;

/** One version of a service under test: in the realm, or as the test has imported it. */
export class TestedVersion {
  readonly service: Service;
  readonly #imported: ServiceVersion;
  readonly #check: DependenceCheck | undefined;
  readonly #calls = new Map<string | null, number>();
  #checks: ServiceChecks | undefined;
  #readable: PagedState | undefined;
  #dependence: string | undefined;

  constructor(imported: ServiceVersion, realm: boolean | undefined) {
    const placed = placeForTest(imported, realm);
    // The guard gives the modules a replica's time zone.
    const inRealm = placed && withDeterminismGuard(() => new RealmService(placed));
    this.#imported = imported;
    this.service = inRealm ?? imported.create();
    this.#check = inRealm && new DependenceCheck(inRealm);
  }

  /** What clients check their calls and uploads against. */
  checksAt(versionLevel: number): ServiceChecks {
    this.#checks ??= {
      ...checksOf({
        describe: () => (this.#imported as Required<Service & ServiceVersion>).describe(versionLevel),
      }),
      version: this.#imported.version,
    };
    return this.#checks;
  }

  /** The version to which an upgrade with `next` leads. */
  followedBy(next: ServiceVersion): ServiceVersion {
    return afterRunning(next, this.#imported);
  }

  /** This version and the earlier ones, for an upgrade. */
  evaluate(): { line: readonly ServiceVersion[]; converters?: Converters } {
    if (!(this.service instanceof RealmService)) return { line: lineOf(this.#imported) };
    const { program, rules } = this.service.version;
    return {
      line: withDeterminismGuard(() => program.evaluate(rules).line),
      converters: program.realm.inside,
    };
  }

  /** The state in objects of the test's own realm, because strict assertions compare prototypes. */
  readableState(): PagedState {
    if (this.#check === undefined) return this.service.state;
    this.#readable ??= this.#imported.create().state;
    this.#readable.setFeatureLevel?.(NEWEST_FEATURE_LEVEL, undefined, true);
    saveState(this.service.state).changeCopy(this.#readable, () => undefined);
    return this.#readable;
  }

  /** Runs a call, and notes for {@link refuseDependence} whether that call depends on a module's variable. */
  run(call: Omit<CheckedCall, "onDependence">): Uint8Array {
    if (this.#check === undefined) return call.run(call.invocation);
    // All calls of a test are ordered, so the real run has seen every earlier call.
    this.#check.skip();
    const name = functionNameOf(call.body);
    const count = (this.#calls.get(name) ?? 0) + 1;
    this.#calls.set(name, count);
    if (count > CHECKED_CALLS && count % CHECKED_CALLS !== 0) return call.run(call.invocation);
    const onDependence: CheckedCall["onDependence"] = ({ difference, results, advice }) => {
      const [used, fresh] = results.map((text) => text.slice(0, SHOWN_LENGTH_MAX));
      this.#dependence =
        `the ${call.method === "apply" ? "command" : "query"} ${name} depends on a module's variable. ` +
        `With newly loaded modules, the call ${difference}${used === fresh ? "" : `: ${fresh} instead of ${used}`}. ` +
        advice;
    };
    return this.#check.run({ ...call, onDependence });
  }

  /** Throws if the last call has depended on a module's variable. */
  refuseDependence(): void {
    const message = this.#dependence;
    this.#dependence = undefined;
    if (message !== undefined) throw new Error(message);
  }
}
