import { readFileSync } from "node:fs";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

const KIB = 1_024;
const GIB = 2 ** 30;
/** Size of the memory mapping of a store's file when address space is plentiful: 1 TiB. */
const MAP_BYTES_MAX: number = 1_024 * GIB;
const MAP_BYTES_MIN = GIB;

/**
 * The size of the memory mapping for a store's file: at most half of the free address space, since the
 * process needs the rest. The size is checked beforehand because LMDB's binding crashes if the mapping fails.
 * @throws ConfigurationError when too little address space is free
 */
export function mapBytesFor(fileBytes: number, free: number = freeAddressSpace()): number {
  const bytes = Math.min(MAP_BYTES_MAX, Math.floor(free / 2));
  const least = Math.max(MAP_BYTES_MIN, 2 * fileBytes);
  if (bytes >= least) return bytes;
  throw new ConfigurationError(
    `This process may map ${formatGib(free)} more of memory, and a store needs ${formatGib(2 * least)}. ` +
      "Raise the limit on its address space (ulimit -v, or LimitAS in a unit of systemd).",
  );
}

function formatGib(bytes: number): string {
  return `${(bytes / GIB).toFixed(1)} GiB`;
}

/**
 * Bytes of address space that this process can still map; infinite except on Linux. The space can be small
 * under `ulimit -v` and on the 39-bit kernels of small boards.
 */
export function freeAddressSpace(): number {
  if (process.platform !== "linux") return Number.POSITIVE_INFINITY;
  const used = KIB * Number(/^VmSize:\s+(\d+) kB$/m.exec(readProcFile("status"))?.[1] ?? 0);
  return Math.min(parseAddressLimit(readProcFile("limits")), parseStackEnd(readProcFile("maps"))) - used;
}

/** Parses the soft limit from `/proc/self/limits`: `Max address space  SOFT  HARD  bytes`. */
export function parseAddressLimit(limits: string): number {
  const soft = /^Max address space\s+(\d+)/m.exec(limits)?.[1];
  return soft === undefined ? Number.POSITIVE_INFINITY : Number(soft);
}

/** Parses the end of the stack from `/proc/self/maps`, which is the top of the usable address space. */
export function parseStackEnd(maps: string): number {
  const end = /^[0-9a-f]+-([0-9a-f]+) .*\[stack\]$/m.exec(maps)?.[1];
  return end === undefined ? Number.POSITIVE_INFINITY : Number.parseInt(end, 16);
}

/** Reads a file in `/proc/self`; returns the empty string if that fails. */
function readProcFile(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, "utf8");
  } catch {
    return "";
  }
}
