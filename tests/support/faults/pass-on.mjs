// Destiny passes no preload on to its threads and child processes. A test's preload that must reach them calls this.
import { ChildProcess } from "node:child_process";
import { syncBuiltinESMExports } from "node:module";
import threads from "node:worker_threads";

/** Makes all threads and all children that run Node preload the module of this URL. */
export function passOn(url) {
  const option = `--import=${url}`;
  threads.Worker = class extends threads.Worker {
    constructor(entry, options = {}) {
      super(entry, { ...options, execArgv: [...(options.execArgv ?? []), option] });
    }
  };
  syncBuiltinESMExports();
  const { spawn } = ChildProcess.prototype;
  ChildProcess.prototype.spawn = function (options) {
    if (options.file === process.execPath) options.args.splice(1, 0, option);
    return spawn.call(this, options);
  };
}
