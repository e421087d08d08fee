import { describeOtherNodeEnv, nodeEnvWarner } from "@destiny/node/service/guard/other-node-env";
import { violation } from "@destiny/node/service/guard/violations";

/** Prints a warning of the process, which fails no test. */
export function warn(message: string): void {
  process.emitWarning(message, "DestinyWarning");
}

const warnOfNodeEnv = nodeEnvWarner(warn);

/** Fails a call that ignores a `NODE_ENV` which the user has chosen. Test runners set "test" by themselves. */
export function onOtherNodeEnv(value: string | undefined): void {
  if (value && value !== "test") throw violation(describeOtherNodeEnv(value));
  warnOfNodeEnv(value);
}
