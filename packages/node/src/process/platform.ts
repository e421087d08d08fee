import { ConfigurationError } from "@destiny/core/kernel/configuration-error";

/** 32-bit architectures, whose address space is too small for the store's memory mapping. */
const ARCHITECTURES_32_BIT: readonly string[] = ["arm", "ia32", "mips", "mipsel"];

/** @throws ConfigurationError on a platform that cannot run a replica. Clients may still run there. */
export function checkPlatform(platform: string = process.platform, arch: string = process.arch): void {
  if (platform === "win32") {
    throw new ConfigurationError(
      "a replica does not run on Windows itself, whose files and sockets have no owner that it could check: run it in WSL 2, or in a container",
    );
  }
  if (ARCHITECTURES_32_BIT.includes(arch)) {
    throw new ConfigurationError(
      `a replica needs a 64-bit system, and this Node is for ${arch}: install a 64-bit system and Node`,
    );
  }
}
