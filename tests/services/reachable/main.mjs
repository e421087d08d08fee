// Runs the explorer twice as a replica does, with a checkpoint in between. Prints the paths of the objects that both
// runs have reached, and that can be changed.
import { fileURLToPath } from "node:url";
import { NEWEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { hardenWhenShared, prepareForProgram, shareBuiltIns } from "@destiny/runtime/execution/guard-process";
import { guardService } from "@destiny/runtime/execution/guard-service";
import { createPlaced } from "@destiny/runtime/execution/placed-service";
import { traceProgram } from "@destiny/runtime/loading/program-trace";
import { noteModules } from "@destiny/runtime/placement/module-sources";

const modules = traceProgram(fileURLToPath(new URL("explorer.mjs", import.meta.url)));
const source = () => modules;
const parameters = { featureLevel: NEWEST_FEATURE_LEVEL };
const version = prepareForProgram(source, { parameters });
noteModules(version, source);
hardenWhenShared();
const inner = createPlaced(version, { parameters }, () => undefined);
const service = guardService(inner, parameters, () => undefined, { isInRealm: true });
const { global } = inner.version.program.realm;

function explore() {
  service.state.onCheckpoint();
  const id = () => "a".repeat(32);
  const invocation = { caller: id(), id, seed: id, now: () => 1, check() {}, emit() {} };
  service.apply(Buffer.from('["prepare"]'), invocation);
  try {
    service.apply(Buffer.from('["explore",{"list":[]}]'), invocation);
  } catch {
    // The search has also called the forbidden functions.
  }
  return global.found;
}

function isChangeable(object) {
  // Added globals and the settings for stacks are undone, the variables are guarded, and a collection hides its keys.
  if (object === global || object === global.process.env) return false;
  if (Object.isExtensible(object)) return true;
  try {
    return Reflect.ownKeys(object).some((key) => {
      const { writable, configurable } = Reflect.getOwnPropertyDescriptor(object, key);
      return configurable || (writable && key !== "stackTraceLimit" && key !== "prepareStackTrace");
    });
  } catch {
    return false;
  }
}

const [first, second] = [explore(), explore()];
const lasting = [...first].filter(([object]) => second.has(object));
const changeable = lasting.filter(([object]) => isChangeable(object)).map(([, { path }]) => path);
// A later version may run outside the realm.
shareBuiltIns();
process.stdout.write(JSON.stringify({ lasting: lasting.length, changeable }));
