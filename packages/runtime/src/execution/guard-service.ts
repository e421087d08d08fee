import { type Level, rulesOf } from "@destiny/core/kernel/rules";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { versionLevelOf } from "@destiny/core/parameters";
import type { PagedState, Service } from "@destiny/core/service/interface/service";
import { type StateOrigin, tellLevel } from "@destiny/core/service/interface/tell-level";
import { originalOf } from "@destiny/core/service/values/original-error";
import type { HostLog } from "@destiny/system/host-log";
import { noteRefusedChange } from "../determinism/built-ins/refused-changes.ts";
import { caughtWarner, setGuardPolicy } from "../determinism/guard/guard-policy.ts";
import { runGuarded } from "../determinism/guard/guarded-invocation.ts";
import { repeatThrough, SECOND_RUN } from "../determinism/guard/second-run.ts";
import { framesOf } from "../determinism/output/error-description.ts";
import { BACKGROUND_STEP, observed } from "../determinism/output/function-observer.ts";
import { surviveLateErrors } from "../determinism/output/late-errors.ts";
import { useNode26 } from "../determinism/portable/language-level.ts";
import { inScope } from "../program/command-scope.ts";
import { type EpochTerms, lacksFounding, parametersOf } from "../program/epoch-terms.ts";
import { shareBuiltIns, useCommonSettings } from "./guard-process.ts";
import { unguardedEntries } from "./unguarded-entries.ts";

/** How a service is guarded. */
interface GuardOptions {
  /** The service's own list, if absent. */
  readonly allow?: Service["allow"];
  readonly isInRealm?: boolean;
}

/** Taken before the guard replaces it. */
const clock = performance.now.bind(performance);

/**
 * Tells a service the feature level and the founding data of its cluster, and returns the service that the
 * replica runs. `Date` and `Math.random` give the agreed values inside commands and queries; other clocks and random
 * sources, timers, the locale and resources that are not allowed throw; and the process uses UTC. Throws a
 * `ConfigurationError` if the service cannot run at this level or with this data.
 */
export function guardService(
  service: Service,
  { founding, continues, ...levels }: Level & StateOrigin,
  log: HostLog,
  { allow = service.allow ?? [], isInRealm }: GuardOptions = {},
): Service {
  if (service instanceof KeyValue) return service;
  surviveLateErrors(log);
  useCommonSettings();
  useNode26(rulesOf(levels).node26Language);
  if (isInRealm !== true) shareBuiltIns();
  const policy = { allow, onCaught: caughtWarner(log) };
  const allowSecondRun = () => setGuardPolicy({ ...policy, runner: SECOND_RUN });
  // In the realm all replicas have equal caches, so one run is enough.
  if (isInRealm) setGuardPolicy(policy);
  else allowSecondRun();
  runInitial(() =>
    inScope("guarded service", () => tellLevel(service.state, levels, { founding, continues })),
  );
  const guarded =
    (method: "apply" | "query"): Service["apply"] =>
    (body, invocation) => {
      const usage = invocation?.work?.usage;
      const start = usage === undefined ? 0 : clock();
      repeatThrough(invocation);
      try {
        return runGuarded(invocation, (own) => service[method](body, own));
      } catch (error) {
        noteRefusedChange(error, log);
        throw error;
      } finally {
        repeatThrough(undefined);
        if (usage !== undefined) usage.millis = clock() - start;
      }
    };
  return {
    ...(service.id === undefined ? {} : { id: service.id }),
    ...(service.describe !== undefined && {
      describe: service.describe.bind(service, versionLevelOf(levels)),
    }),
    ...(service.mayReadEvents && {
      mayReadEvents: (client, filter) =>
        observed("mayReadEvents", () =>
          inScope("guarded service", () => service.mayReadEvents?.(client, filter) === true),
        ),
    }),
    ...(service.recurring !== undefined && { recurring: service.recurring }),
    state: withUnguardedStore(service.state, allowSecondRun),
    apply: guarded("apply"),
    query: guarded("query"),
  };
}

/** Adds the place to an error of `initial`, because a replica that does not start shows only a message. */
function runInitial(run: () => void): void {
  try {
    observed("initial", run);
  } catch (error) {
    const original = originalOf(error);
    const [frame] = original === error ? [] : framesOf(original);
    if (error instanceof Error && frame !== undefined) error.message += `; thrown ${frame.trim()}`;
    throw error;
  }
}

/**
 * The service as the cluster of this genesis runs it: at its feature level, with its founding data, and
 * guarded. Throws as {@link guardService}.
 */
export function guardForGenesis(
  service: Service,
  genesis: EpochTerms,
  log: HostLog,
  options?: GuardOptions,
): Service {
  // Whoever lacks the founding data gets the state from others, as a machine that joins does.
  const continues = genesis.start !== undefined || lacksFounding(genesis);
  const origin = { founding: genesis.founding, continues };
  return guardService(service, { ...parametersOf(genesis), ...origin }, log, options);
}

/**
 * Wraps a service's state so that its accesses to the replica's store run outside the guard. A command may
 * read its entries from the disk, and the store needs the real clock and timers for that. Background steps
 * run a user's functions, and so run under the guard. The check of indexes finds other caches than the commands
 * that wrote the entries, so it begins with `allowSecondRun`.
 */
function withUnguardedStore(state: PagedState, allowSecondRun: () => () => void): PagedState {
  const { moveInto, background } = state;
  if (moveInto === undefined) return state;
  return {
    get pageCount() {
      return state.pageCount;
    },
    background: background && {
      ...background,
      step: () =>
        observed(BACKGROUND_STEP, (onError) => runGuarded(undefined, () => background.step(onError))),
      checkIndexes({ countOf, rebuilds }) {
        const check = { rebuilds, countOf: (size: number) => inScope("replica", () => countOf(size)) };
        const restore = allowSecondRun();
        try {
          return observed("the check of indexes and schemas", (onUnfit) =>
            runGuarded(undefined, () => background.checkIndexes({ ...check, onUnfit })),
          );
        } finally {
          restore();
        }
      },
    },
    onCheckpoint: state.onCheckpoint,
    observe: state.observe,
    takeDirty: () => state.takeDirty(),
    page: (index) => state.page(index),
    load: (pages) => state.load(pages),
    moveInto: (entries) => moveInto.call(state, unguardedEntries(entries)),
  };
}
