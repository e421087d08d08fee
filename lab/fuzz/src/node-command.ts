import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

/** The addon of Jazzer.js for Linux is linked against this glibc. Debian 12 and Ubuntu 22.04 have older ones. */
const GLIBC_MIN = "2.38";
const LIBRARIES = join(homedir(), ".cache/destiny/fuzzer-libraries");
const SYSTEMS: Readonly<Record<string, { sysroot: string; folder: string; loader: string }>> = {
  x64: { sysroot: "sysroot_linux-64", folder: "x86_64-conda-linux-gnu", loader: "ld-linux-x86-64.so.2" },
  arm64: {
    sysroot: "sysroot_linux-aarch64",
    folder: "aarch64-conda-linux-gnu",
    loader: "ld-linux-aarch64.so.1",
  },
};

/**
 * The command of a Node that can load Jazzer.js. Where glibc is too old, Node starts with conda-forge's,
 * which is installed once.
 */
export function nodeCommand(): [program: string, ...parameters: string[]] {
  const glibc: string | undefined = Object(process.report.getReport()).header.glibcVersionRuntime;
  const system = SYSTEMS[process.arch];
  const isOld = glibc !== undefined && glibc.localeCompare(GLIBC_MIN, "en", { numeric: true }) < 0;
  if (!isOld || system === undefined) return [process.execPath];

  const libc = join(LIBRARIES, system.folder, "sysroot/lib64");
  const loader = join(libc, system.loader);
  if (!existsSync(loader)) install(`${system.sysroot}>=${GLIBC_MIN}`, "libstdcxx");
  return [loader, "--library-path", `${libc}:${join(LIBRARIES, "lib")}`, process.execPath];
}

function install(...packages: string[]): void {
  const options = ["create", "--quiet", "--yes", "--prefix", LIBRARIES, "--channel", "conda-forge"];
  if (spawnSync("micromamba", [...options, ...packages], { stdio: "inherit" }).status === 0) return;
  throw new Error(
    `Jazzer.js needs glibc ${GLIBC_MIN}: use a newer system, or install micromamba, with which this command fetches one`,
  );
}
