// npm run bridge: builds each bridge from the git history, and packs it into a file for npm.
import { mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { note, printLine } from "@destiny/cli/output/print";
import { bridgesFrom, packedNameOf } from "@destiny/operator/bridge/releases";
import { Command } from "commander";
import { packBridge } from "./pack-bridge.ts";

const { out } = new Command("npm run bridge --")
  .option("--out <folder>", "where the packed file is written", ".")
  .parse()
  .opts<{ out: string }>();

// npm runs a script in the top folder of the checkout.
const folder = resolve(process.env["INIT_CWD"] ?? ".", out);
mkdirSync(folder, { recursive: true });
for (const release of bridgesFrom(0)) {
  const file = join(folder, packedNameOf(release));
  note(`building Destiny ${release.version} from commit ${release.commit}`);
  await packBridge(release, file);
  printLine(
    `${file} has the bridge, which was tested with Node ${release.node}. Give this file to --bridge.`,
  );
}
