import type { Service, ServiceId } from "@destiny/core/service/interface/service";
import type { Program } from "@destiny/runtime/program/program";
import type { ProgramCode } from "@destiny/runtime/upgrades/approval/approved-code";
import type { EditedPrograms } from "@destiny/runtime/upgrades/edits/edited-programs";
import type { HostLog } from "@destiny/system/host-log";
import type { DescriptionReader } from "../genesis/description.ts";
import type { Genesis } from "../genesis/genesis.ts";

/** How a process runs the versions of its program. */
export interface ServiceVersionsOptions {
  readonly log: HostLog;
  /** The version in force where a genesis names no service. The program's oldest version if absent. */
  readonly assumed?: ServiceId | null | undefined;
  /** The program that a replica runs. Absent in audits and replays, which accept any program. */
  readonly code?: ProgramCode | undefined;
  /** Whether the author may edit the version in force, as under `destiny up`. */
  readonly isDevelopment?: boolean | undefined;
  /** The folder of a replica that serves. Only such a replica checks its indexes, and keeps version files. */
  readonly directory?: string | undefined;
  /** Under `destiny up --watch`: each epoch has a program of its own, and `code` has no effect. */
  readonly edits?: EditedPrograms | undefined;
  /** In a replay: the program of each epoch, which also converts the data of the epoch before. */
  readonly programOf?: ((epoch: Genesis) => Program) | undefined;
  /** In a replay: reads a change's description, which may be of a later feature level. */
  readonly readNext?: DescriptionReader | undefined;
  /** Gives a counted service its stack. If absent, a stack that cannot be enlarged is refused. */
  readonly prepareStack?: ((log: HostLog) => void) | undefined;
  /** Wraps each service that has code of a user, as `WatchedService` does. `inner` is that service without wrappers. */
  readonly watch?: ((service: Service, inner: Service) => Service) | undefined;
}
