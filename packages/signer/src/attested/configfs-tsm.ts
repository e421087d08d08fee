import { randomUUID } from "node:crypto";
import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { toHex } from "@destiny/core/wire/hex";
import { type Evidence, SNP_PROVIDER } from "./evidence.ts";

// Linux describes this interface in Documentation/ABI/testing/configfs-tsm.

/** Where Linux offers reports, if configfs is mounted at its usual place. */
export const REPORT_DIRECTORY = "/sys/kernel/config/tsm/report";

const NO_HARDWARE =
  "an attested signer needs an AMD SEV-SNP guest with Linux 6.7 or newer, the module sev-guest loaded, and configfs mounted";
const NO_ACCESS = "run the signer as root, because only root may ask the kernel for a report";
const ADVICE: Readonly<Record<string, string>> = {
  ENOENT: NO_HARDWARE,
  ENXIO: NO_HARDWARE,
  EACCES: NO_ACCESS,
  EPERM: NO_ACCESS,
  EROFS: "let the signer write to configfs",
};

/** The file operations by which the signer asks the kernel. */
export interface ReportFiles {
  mkdirSync(path: string): unknown;
  writeFileSync(path: string, data: Uint8Array): void;
  readFileSync(path: string): Buffer;
  rmdirSync(path: string): void;
}

/** Has the processor sign a report that carries these 64 bytes. Throws {@link ConfigurationError}. */
export function obtainEvidence(
  reportData: Uint8Array,
  directory: string,
  files: ReportFiles = { mkdirSync, writeFileSync, readFileSync, rmdirSync },
): Evidence {
  const entry = join(directory, `destiny-${randomUUID()}`);
  try {
    files.mkdirSync(entry);
    try {
      return ask(reportData, entry, files);
    } finally {
      files.rmdirSync(entry);
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (error instanceof ConfigurationError || code === undefined) throw error;
    const advice = ADVICE[code] ?? "look at the kernel's log, and start the signer again";
    throw new ConfigurationError(`${directory} gives no report (${code}): ${advice}`);
  }
}

function ask(reportData: Uint8Array, entry: string, files: ReportFiles): Evidence {
  const read = (name: string): Buffer => files.readFileSync(join(entry, name));
  const text = (name: string): string => read(name).toString().trim();
  const provider = text("provider");
  if (provider !== SNP_PROVIDER)
    throw new ConfigurationError(`this machine's reports are those of ${provider}: ${NO_HARDWARE}`);
  const generation = Number(text("generation"));
  // The default level is 0, which a kernel that runs at a lower privilege may not ask for.
  const writes = Object.entries({ privlevel: Buffer.from(text("privlevel_floor")), inblob: reportData });
  for (const [name, bytes] of writes) files.writeFileSync(join(entry, name), bytes);
  const report = toHex(read("outblob"));
  const certificates = unlessAbsent(() => toHex(read("auxblob")));
  if (Number(text("generation")) !== generation + writes.length)
    throw new ConfigurationError(
      `another process wrote to ${entry}: stop that process, and start the signer again`,
    );
  return { format: 1, provider, report, certificates };
}

function unlessAbsent(read: () => string): string {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw error;
  }
}
