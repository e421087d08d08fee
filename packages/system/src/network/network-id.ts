import { readFileSync, readlinkSync } from "node:fs";

/** Names the running machine and this process's network namespace. Undefined on systems other than Linux. */
export function networkId(): string | undefined {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "utf8") + readlinkSync("/proc/self/ns/net");
  } catch {
    return undefined;
  }
}
