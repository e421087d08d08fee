// The process that runs libFuzzer on one target. Its arguments are the target's name, the folder for its samples, and
// libFuzzer's options.
import { mkdirSync, writeFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import {
  asFindingAwareFuzzFn,
  initFuzzing,
  OptionSource,
  OptionsManager,
  registerGlobals,
  startFuzzingNoInit,
} from "@jazzer.js/core";
import { accepts, chosenBy } from "./parser.ts";
import { PACKAGES } from "./samples.ts";
import { TARGETS } from "./targets.ts";

/** An input that takes this long is a hang, even on a busy machine. */
const HANG_MILLIS = 20_000;

const [name, samplesFolder = "", ...fuzzerOptions] = process.argv.slice(2);
const options = new OptionsManager(OptionSource.DefaultCLIOptions).merge(
  {
    includes: [PACKAGES],
    excludes: ["node_modules"],
    disableBugDetectors: [".*"],
    fuzzerOptions,
    timeout: HANG_MILLIS,
  },
  OptionSource.ConfigurationFile,
);
registerGlobals(options);
const instrumentor = await initFuzzing(options);

// Jazzer.js's own hook for modules would never see a source, because the hook that strips the types answers first.
registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    if (!url.endsWith(".ts")) return loaded;
    const source = instrumentor.instrument(String(loaded.source), fileURLToPath(url))?.code;
    return source ? { ...loaded, source } : loaded;
  },
});

const target = TARGETS.find((each) => each.name === name);
if (target === undefined) throw new Error(`there is no target ${name}`);
const parsers = Object.values((await target.load()).PARSERS);

mkdirSync(samplesFolder, { recursive: true });
for (const [index, { samples }] of parsers.entries())
  for (const [number, sample] of samples.entries())
    writeFileSync(join(samplesFolder, `${index}-${number}`), Buffer.concat([Uint8Array.of(index), sample]));

options.merge({ sync: !parsers.some(({ isAsync }) => isAsync) }, OptionSource.CommandLineArguments);
const fuzz = asFindingAwareFuzzFn((input: Buffer) => accepts(chosenBy(input, parsers), input.subarray(1)));
const { returnCode } = await startFuzzingNoInit(fuzz, options);
process.exit(returnCode);
