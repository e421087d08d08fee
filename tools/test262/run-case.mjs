// Runs a test in a service's realm: as it is written, or as a replica rewrites it.
import { setImmediate } from "node:timers/promises";
import { Script, SourceTextModule } from "node:vm";
import { callLimitsOf } from "../../packages/core/src/service/interface/call-limits.ts";
import { CountedCall } from "../../packages/runtime/src/realm/metering/meter.ts";
import { ModuleGraph, textOf } from "../../packages/runtime/src/realm/module-graph.ts";
import { ModuleInstances } from "../../packages/runtime/src/realm/module-instances.ts";
import { Realm } from "../../packages/runtime/src/realm/realm.ts";
import { HARNESS } from "./suite.mjs";

const LIMITS = callLimitsOf({ work: 60_000_000 });
const GLOBALS = [...HARNESS.matchAll(/^(?:function|var) ([\w$]+)/gm)].map(([, name]) => name);
const INSTALL_HARNESS = new Script(
  `(function ($DONE) { ${HARNESS}\nObject.assign(globalThis, { ${GLOBALS}, $DONE, reportCompare() {} }) })`,
);
/** Each import() of Node takes a turn of the event loop. */
const TURNS_MAX = 20;

let realm = new Realm();

/** Loads the modules as a replica does, within a counted call. */
export function rewritten(modules) {
  const graph = new ModuleGraph(modules);
  const instances = new ModuleInstances(graph, realm, true);
  const harness = realm.replaceGlobals({});
  realm.enter(instances);
  realm.replaceGlobals(harness);
  const call = new CountedCall(LIMITS);
  call.begin();
  try {
    instances.import(graph.entry);
  } finally {
    realm.runMicrotasks();
    call.end();
  }
}

/** Leaves the modules to V8. */
export async function unchanged(modules) {
  const [entry] = modules;
  if (entry.exports) return void new ModuleInstances(new ModuleGraph(modules), realm).import(entry.path);
  const made = new Map();
  const at = (path) => modules.find((each) => each.path === path);
  const resolve = (name, { identifier }) => moduleAt(at(identifier).imports[`import ${name}`]);
  function moduleAt(identifier) {
    const importModuleDynamically = (...request) => evaluate(resolve(...request));
    const options = { identifier, context: realm.global, importModuleDynamically };
    if (!made.has(identifier)) made.set(identifier, new SourceTextModule(textOf(at(identifier)), options));
    return made.get(identifier);
  }
  async function evaluate(module) {
    if (module.status === "unlinked") await module.link(resolve);
    await settled(module.evaluate());
    return module;
  }
  await evaluate(moduleAt(entry.path));
}

/** The realm's promises advance only when it is asked to run their callbacks. */
async function settled(promise) {
  let isSettled = false;
  const result = promise.finally(() => {
    isSettled = true;
  });
  for (let turn = 0; !isSettled; turn += 1) {
    if (turn === TURNS_MAX) throw new Error("the test does not end");
    realm.runMicrotasks();
    await setImmediate();
  }
  return result;
}

/** Why the test fails if `load` runs it; undefined if it passes. */
export async function failureOf({ modules, error, isAsync }, load) {
  try {
    realm.refuseChanges();
  } catch {
    realm = new Realm();
  }
  realm.enter({ isCounted: false });
  const done = new Promise((resolve, reject) =>
    realm.functionOf(INSTALL_HARNESS)((failure) => (failure ? reject(failure) : resolve())),
  );
  try {
    await load(modules);
    if (isAsync) await settled(done);
    return error && `no ${error} is thrown`;
  } catch (thrown) {
    const type = thrown?.constructor?.name;
    return error && type === error ? undefined : `${type}: ${thrown?.message}`;
  }
}
