// A version that is edited in place contains the earlier ones. Libraries keep settings in the global object, so each
// version gets only the globals that its own modules have added (packages/runtime/README.md#version-files).
import type { ServiceId } from "@destiny/core/service/interface/service";
import type { StandardSchema } from "@destiny/core/service/values/standard-schema";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { ProgramModule } from "../program/version-file/program-module.ts";
import { programsIn, splitProgram } from "../program/version-file/succession.ts";
import { countSizeSteps } from "./metering/counting.ts";
import type { Realm } from "./realm.ts";

type AnyFunction = (...given: unknown[]) => unknown;

/** The price of exchanging the globals twice, and of each global that is moved. */
const EXCHANGE_STEPS = 2_000;
const GLOBAL_STEPS = 200;

/** The globals of one program. `added` is out of date while the realm has them. */
interface Globals {
  added: PropertyDescriptorMap;
}

/** The globals of each version in one evaluation. */
export class VersionGlobals {
  readonly #realm: Realm;
  readonly #byVersion = new Map<string, Globals>();
  #present: Globals = { added: {} };

  constructor(realm: Realm) {
    this.#realm = realm;
  }

  /** Loads each contained program with new globals, the oldest first. `defined` grows while a program loads. */
  load(modules: readonly ProgramModule[], defined: readonly ServiceId[], run: (entry: string) => void): void {
    for (const program of programsIn(modules).reverse()) {
      // A placeholder uses no globals, and is loaded by the version after it.
      if (splitProgram(program).own[0]?.isPlaceholder) continue;
      const [entry] = program;
      const known = defined.length;
      this.#use({ added: {} });
      if (entry !== undefined) run(entry.path);
      this.#realm.runMicrotasks();
      for (const each of defined.slice(known))
        if (!this.#byVersion.has(keyOf(each))) this.#byVersion.set(keyOf(each), this.#present);
    }
  }

  /** Leaves the running version's globals in the realm. Conversions and schemas of other versions get their own. */
  assign(line: readonly ServiceVersion[], running: ServiceVersion | undefined): void {
    this.#use(this.#of(running));
    for (const version of line) {
      const { succession, contract, previous } = version;
      const own = this.#of(version);
      const { calls = [], events = [] } = contract?.fromPrevious ?? {};
      for (const [, step] of [...calls, ...events]) {
        this.#bind(own, step, ["forward", "back"]);
        this.#bindSchema(this.#of(previous), step);
      }
      if (succession !== undefined && own !== this.#present) this.#bindData(own, version.version, succession);
    }
  }

  #bindData(own: Globals, version: string, succession: NonNullable<ServiceVersion["succession"]>): void {
    const { form } = succession;
    this.#bind(own, succession, ["convert"]);
    if (form.kind === "snapshot") {
      // Destiny's own functions for a plain state are frozen, and need no globals.
      if (!Object.isFrozen(form.snapshots)) this.#bind(own, form.snapshots, ["snapshot", "restore"]);
      return;
    }
    for (const rules of form.rules?.values() ?? []) {
      const conversion = rules.conversions.get(version) ?? {};
      this.#bind(own, conversion, ["convert", "repair"]);
      for (const holder of [rules, conversion]) this.#bindSchema(own, holder);
      const indexes = rules.indexes as Map<string, AnyFunction>;
      for (const [name, key] of indexes) indexes.set(name, this.#bound(own, key));
    }
  }

  #bindSchema(own: Globals, holder: { readonly schema?: StandardSchema | undefined }): void {
    if (holder.schema === undefined || own === this.#present) return;
    const standard = holder.schema["~standard"];
    const validate = this.#bound(own, (value) => standard.validate(value));
    Object.assign(holder, { schema: { "~standard": { ...standard, validate } } });
  }

  #bind(own: Globals, holder: object, members: readonly string[]): void {
    for (const member of own === this.#present ? [] : members) {
      const run = Reflect.get(holder, member);
      if (run !== undefined) Object.assign(holder, { [member]: this.#bound(own, run) });
    }
  }

  /** A proxy keeps the function's number of parameters. */
  #bound(own: Globals, run: AnyFunction): AnyFunction {
    const apply = (target: AnyFunction, self: unknown, given: unknown[]): unknown => {
      const before = this.#present;
      this.#use(own);
      try {
        const moved = Reflect.ownKeys(before.added).length + Reflect.ownKeys(own.added).length;
        countSizeSteps(EXCHANGE_STEPS + GLOBAL_STEPS * moved);
        return Reflect.apply(target, self, given);
      } finally {
        this.#use(before);
      }
    };
    return new Proxy(run, { apply });
  }

  #of(version: ServiceId | undefined): Globals {
    return (version && this.#byVersion.get(keyOf(version))) ?? this.#present;
  }

  #use(next: Globals): void {
    if (next === this.#present) return;
    this.#present.added = this.#realm.replaceGlobals(next.added);
    this.#present = next;
  }
}

function keyOf({ name, version }: ServiceId): string {
  return JSON.stringify([name, version]);
}
