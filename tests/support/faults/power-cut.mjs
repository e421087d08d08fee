// Loaded into a replica's threads with --import. When the file `power-cut` appears beside the folder `log`, the next write of
// at least three sectors to the log is left as a power failure could leave it, and the writing thread stops. The file says which
// sectors are written, and is then renamed to `power-cut.done`.

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { passOn } from "./pass-on.mjs";

const SECTOR_BYTES = 512;
const WRITTEN = {
  "all but the last": (index, count) => index < count - 1,
  "all but the first": (index) => index > 0,
  "all but a middle one": (index, count) => index !== count >> 1,
};

const { writevSync } = fs;
fs.writevSync = (fd, parts, offset) => {
  const path = fs.readlinkSync(`/proc/self/fd/${fd}`);
  const order = join(path, "../../power-cut");
  if (!/\/log\/\d+\.log$/.test(path) || !fs.existsSync(order)) return writevSync(fd, parts, offset);
  const bytes = Buffer.concat(parts);
  const before = offset % SECTOR_BYTES;
  const count = Math.ceil((before + bytes.length) / SECTOR_BYTES);
  const isWritten = WRITTEN[fs.readFileSync(order, "utf8")];
  if (count < 3 || isWritten === undefined) return writevSync(fd, parts, offset);
  for (let index = 0; index < count; index += 1) {
    const from = Math.max(0, index * SECTOR_BYTES - before);
    const sector = bytes.subarray(from, (index + 1) * SECTOR_BYTES - before);
    if (isWritten(index, count)) writevSync(fd, [sector], offset + from);
  }
  fs.renameSync(order, `${order}.done`);
  // Blocks until the test kills the process.
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
};
syncBuiltinESMExports();
passOn(import.meta.url);
