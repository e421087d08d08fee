// Runs the main loads of other benchmarks, each side by side with another build.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { printLine } from "@destiny/cli/output/print";
import { Command } from "commander";
import { againstOption } from "../cluster/against.ts";
import { namesOption, runToEnd } from "../cluster/command.ts";

const APPLICATIONS = "applications --systems dqpbft --seconds 6";
const BUNDLES = "peers --systems dqpbft --loads 16x200 --seconds 6";

/** The benchmark and the options of each comparison. */
const COMPARISONS: Readonly<Record<string, string>> = {
  execution: "execution --loads pay orders --sizes large",
  payments: `${APPLICATIONS} --loads pay --callers bundled users crowd`,
  orders: `${APPLICATIONS} --loads orders --callers bundled`,
  "few-keys": `${BUNDLES} --keys 10000`,
  "million-keys": `${BUNDLES} --keys 1000000`,
  samples: "execution --loads articles untyped ranges sums unique queries",
  "small-upkeep": "upkeep --rows 1000",
  "large-upkeep": "upkeep --rows 50000",
};

async function run({ loads, against }: { loads: string[]; against: string[] }): Promise<void> {
  for (const line of loads.flatMap((load) => COMPARISONS[load] ?? [])) {
    printLine(`\nnpm run bench -- ${line} --against ${against.join(" ")}\n`);
    const [name = "", ...options] = line.split(" ");
    const program = join(import.meta.dirname, "..", name, "main.ts");
    const args = [...process.execArgv, program, ...options, "--against", ...against];
    const child = spawn(process.execPath, args, { stdio: "inherit" });
    const stop = () => child.kill();
    process.on("exit", stop);
    const [status] = await once(child, "exit");
    process.off("exit", stop);
    if (status !== 0) process.exitCode = 1;
  }
}

const lines = Object.entries(COMPARISONS).map(([name, line]) => `  ${name.padEnd(14)}${line}`);

await runToEnd(
  new Command("npm run bench -- builds")
    .description("compare the processor time of the main loads with that of another build")
    .addOption(namesOption("loads", Object.keys(COMPARISONS)))
    .addOption(againstOption().makeOptionMandatory())
    .addHelpText("after", `\nThe loads run these benchmarks, one after the other:\n${lines.join("\n")}`)
    .action(run),
);
