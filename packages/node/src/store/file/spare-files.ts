// Another program can take the last block or inode of a disk, and a replica needs a few of both to start and to
// delete data. So it keeps them in files that only its next start deletes.
import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { mkdir, open } from "node:fs/promises";
import { join } from "node:path";

const FOLDER = "spare";
const SPARE = { files: 32, bytesMax: 8_388_608 } as const;
/** The files take at most this fraction of a disk. */
const DISK_PER_SPARE = 64;

/** Makes the spare files of a data folder, unless it has them. */
export async function keepSpareFiles(dir: string, diskBytes: number): Promise<void> {
  try {
    await mkdir(join(dir, FOLDER), { mode: 0o700 });
    // Zeros would take no space on a file system that compresses.
    const bytes = randomBytes(Math.ceil(Math.min(SPARE.bytesMax, diskBytes / DISK_PER_SPARE) / SPARE.files));
    for (let number = 0; number < SPARE.files; number += 1) {
      await using file = await open(join(dir, FOLDER, `${number}`), "wx", 0o600);
      await file.writeFile(bytes);
    }
  } catch {
    // The folder exists, or the disk is full already. The store reports the failures of its disk.
  }
}

/** Gives the blocks and inodes of the spare files back to the file system. */
export function releaseSpareFiles(dir: string): void {
  try {
    rmSync(join(dir, FOLDER), { recursive: true, force: true });
  } catch {
    // The opening of the store says why the folder cannot be written.
  }
}
