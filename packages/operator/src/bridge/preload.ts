// Node imports this file into each process of a bridge. It imports nothing of this version of Destiny, and may run on another Node.
import { createRequire, registerHooks } from "node:module";
import { pathToFileURL } from "node:url";
import { isMainThread } from "node:worker_threads";

/** Empty in a process that must end with its parent. That process enters its id, because its children inherit the variable. */
const TIED = "DESTINY_BRIDGE_TIED";
const OWN_PACKAGE = /^(?:(destiny)|@destiny\/([a-z]+))(?:\/|$)/;

const packages = pathToFileURL(`${process.env["DESTINY_BRIDGE_PACKAGES"]}/`);
const root = new URL("..", packages).href;

// A user's program lies in a project that has another version of Destiny, or none.
registerHooks({
  resolve(specifier, context, nextResolve) {
    const [, main, name = main] = OWN_PACKAGE.exec(specifier) ?? [];
    if (name === undefined || context.parentURL?.startsWith(root)) return nextResolve(specifier, context);
    const path = createRequire(new URL(`${name}/package.json`, packages)).resolve(specifier);
    return { url: pathToFileURL(path).href, shortCircuit: true };
  },
});

if (process.env[TIED] === "") process.env[TIED] = `${process.pid}`;
if (isMainThread && process.env[TIED] === `${process.pid}`) {
  // The parent holds the other end of the standard input, and has made this process the leader of a group.
  process.stdin.on("close", () => process.kill(-process.pid, "SIGKILL"));
  process.stdin.resume().unref();
}
