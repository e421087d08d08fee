// For `node --import`: in this process, the folder that DESTINY_TSM_REPORTS names behaves as the kernel's directory of reports. The processor
// is the test chip in the file of the same name with the ending .json.

import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { ConfigfsStandIn } from "../../../lab/testkit/src/snp/configfs-stand-in.ts";
import { passOn } from "../faults/pass-on.mjs";

const directory = process.env.DESTINY_TSM_REPORTS;
const kernel = new ConfigfsStandIn(JSON.parse(fs.readFileSync(`${directory}.json`, "utf8")));

for (const name of ["mkdirSync", "writeFileSync", "readFileSync", "rmdirSync"]) {
  const real = fs[name];
  fs[name] = (path, ...rest) =>
    typeof path === "string" && path.startsWith(`${directory}/`)
      ? kernel[name](path, ...rest)
      : real(path, ...rest);
}
syncBuiltinESMExports();
passOn(import.meta.url);
