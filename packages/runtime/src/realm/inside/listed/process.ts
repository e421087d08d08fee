// What a service finds of its process and machine. `allow: ["environment"]` gives it the real values.
import { isEnvironmentAllowed } from "../../../determinism/guard/resource-guard.ts";
import { currentLoading, isReadByOwnFile } from "../../loading.ts";
import { countSteps } from "../../metering/counting.ts";
import { callMethod } from "./node-calls.ts";
import { structuredClone } from "./structured-clone.ts";
import { type Members, membersNamed, refuseUnlisted, withUnlisted } from "./unlisted.ts";

/** Packages choose their code by these members, and find the same values at all replicas. */
const FOR_PACKAGES: Members = {
  version: "v20.19.0",
  versions: Object.freeze({ node: "20.19.0" }),
  platform: "linux",
  arch: "x64",
  pid: 1,
  argv: Object.freeze([]),
  execArgv: Object.freeze([]),
};
const OS_FUNCTIONS =
  "arch availableParallelism cpus endianness homedir hostname platform release tmpdir totalmem type userInfo";
/** Finding the file that reads a member takes a stack trace. */
const READ_STEPS = 1_000;

function mayReadMachine(): boolean {
  countSteps(READ_STEPS);
  return currentLoading()?.allowsEnvironment ?? isEnvironmentAllowed();
}

/** These functions of a guarded module of the machine. */
function machineFunctions(module: Members, prefix: string, names: string): Members {
  return membersNamed(names, (name) => () => {
    // In a call, the guard refuses the use, and names `allow`.
    if (!mayReadMachine() && currentLoading() !== undefined) refuseUnlisted(`${prefix}.${name}()`);
    return structuredClone((module[name] as () => unknown)());
  });
}

/** `node:os`, from its guarded copy. */
export function osModule(guarded: Members): Members {
  return { EOL: "\n", ...machineFunctions(guarded, "os", OS_FUNCTIONS) };
}

/** The realm's `process`, from its guarded copy. */
export function processObject(guarded: NodeJS.Process, getBuiltinModule: (name: string) => unknown): object {
  const output = (name: string): object => ({
    isTTY: false,
    write: (text: unknown) => callMethod(Reflect.get(guarded, name), "write", [text]) !== null,
  });
  const listed = {
    env: guarded.env,
    nextTick: guarded.nextTick,
    getBuiltinModule,
    browser: undefined,
    type: undefined,
    uptime: () => guarded.uptime(),
    hrtime: Object.assign(() => [...guarded.hrtime()], { bigint: () => guarded.hrtime.bigint() }),
    ...machineFunctions(guarded as never, "process", "cwd"),
    ...membersNamed("stdout stderr", output),
    ...membersNamed("on once off addListener removeListener setMaxListeners emitWarning", () => () => whole),
    [Symbol.toStringTag]: "process",
  };
  const whole: object = withUnlisted("process", listed, (name) => {
    const key = name.slice("process.".length);
    if (mayReadMachine() && key in FOR_PACKAGES) return structuredClone(Reflect.get(guarded, key));
    const isKnown = key in FOR_PACKAGES || currentLoading() !== undefined;
    return isKnown && !isReadByOwnFile() ? FOR_PACKAGES[key] : refuseUnlisted(name);
  });
  return whole;
}
