import { present } from "@destiny/core/kernel/invariant";
import type { Genesis } from "@destiny/node/genesis/genesis";
import { refuseOlderData, rulesOfProgram, versionIn } from "@destiny/node/genesis/older-data";
import { ServiceVersions } from "@destiny/node/versions/service-versions";
import { requestStack } from "@destiny/runtime/execution/stack-check";
import { isInstance, isSameService } from "@destiny/runtime/program/program";
import { keptNameOf } from "@destiny/runtime/upgrades/approval/kept-versions";
import { CarriedCode, type CodePlaces } from "../export/carried-code.ts";
import { type CodeChoice, EpochPrograms } from "./epoch-programs.ts";
import type { AuditedServices } from "./epoch-replay.ts";
import { withFoundingIn } from "./founding-file.ts";
import { isLaterLevel, readNextEpoch } from "./later-level.ts";

export type { CodeChoice };

const EDITED =
  "the code has changed without a new version, as under destiny dev, and a replay does not repeat what such an edit does to the data: give --from a later export";

const LATER_UPGRADE =
  "one change brings a later feature level and a new version of the service, whose conversion this version of Destiny may run differently: give --from a later export to a newer Destiny";

interface AuditedCodeOptions extends CodeChoice, CodePlaces {
  /** Whether the caller shows computed entries. Only the next checkpoint would reveal that other code has written them. */
  readonly showsEntries?: boolean;
  /** Saves the code of a pending change in `dir`, if the replicas keep it. */
  readonly fetchPrepared?: (next: Genesis) => Promise<void>;
  readonly log: (line: string) => void;
}

/** The services of a replay, which run each epoch with its own code. Nothing is loaded before `prepare`. */
export function loadAuditedServices(options: AuditedCodeOptions): AuditedServices {
  const programs = new EpochPrograms(options);
  let versions: ServiceVersions | undefined;
  /** The open epoch. */
  let running: Genesis | undefined;
  /** The epoch of the last change that was to end the open one. */
  let next: Genesis | undefined;
  return {
    async prepare(...epochs) {
      for (const epoch of epochs) refuseOlderData(undefined, { epoch });
      await programs.load(epochs);
      for (const epoch of epochs) {
        const program = programs.find(epoch);
        refuseOlderData(undefined, { epoch, version: program && versionIn(epoch, rulesOfProgram(program)) });
      }
      if (options.showsEntries) programs.refuseOtherCode(epochs, options.log);
    },
    async prepareChange({ description }) {
      if (running === undefined) return true;
      const pending = readNextEpoch(description, running);
      if (keptNameOf(running) === keptNameOf(pending) || programs.doubtOf(pending) === null) return true;
      await options.fetchPrepared?.(pending);
      if (new CarriedCode(options).of(pending) === undefined) return false;
      await this.prepare?.(pending);
      return true;
    },
    founded: (genesis) => (options.dir === undefined ? genesis : withFoundingIn(options.dir, genesis)),
    get current() {
      return versions?.current ?? null;
    },
    open(genesis) {
      const program = programs.of(genesis);
      const programOf = isInstance(program) ? undefined : programs.of;
      versions ??= new ServiceVersions(program, {
        programOf,
        readNext: readNextEpoch,
        prepareStack: requestStack,
        log: (_, event) => options.log(event),
      });
      running = genesis;
      next = undefined;
      return versions.open(genesis);
    },
    lacks({ description }) {
      next = readNextEpoch(description, present(running, "an open epoch"));
      if (running && keptNameOf(running) === keptNameOf(next)) return false;
      return programs.doubtOf(next) !== null;
    },
    convert(change, ...parts) {
      next = readNextEpoch(change.description, present(running, "an open epoch"));
      return present(versions, "an open epoch").convert(change, ...parts);
    },
    doubt() {
      if (running && next && isEdit(running, next)) return EDITED;
      if (running && next && isLaterUpgrade(running, next)) return LATER_UPGRADE;
      return (running && programs.doubtOf(running)) ?? (next && programs.doubtOf(next)) ?? null;
    },
  };
}

function isLaterUpgrade(epoch: Genesis, next: Genesis): boolean {
  return (
    isLaterLevel(next.parameters.featureLevel) && !isSameService(epoch.service ?? null, next.service ?? null)
  );
}

function isEdit(epoch: Genesis, next: Genesis): boolean {
  return (
    epoch.programDigest !== next.programDigest && isSameService(epoch.service ?? null, next.service ?? null)
  );
}
