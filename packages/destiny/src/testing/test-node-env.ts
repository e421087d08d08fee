import { violation } from "@destiny/node/service/guard/violations";
import { describeOtherNodeEnv, nodeEnvWarner } from "@destiny/node/service/released/hosting";

/** Test runners and development servers set these values by themselves. */
const SET_BY_TOOLS = ["test", "development"];

const warn = nodeEnvWarner((message) => process.emitWarning(message, "DestinyWarning"));

/** Fails a call that ignores a `NODE_ENV` which the user has chosen, and warns of other values. */
export function onOtherNodeEnv(value: string | undefined): void {
  if (value && !SET_BY_TOOLS.includes(value)) throw violation(describeOtherNodeEnv(value));
  warn(value);
}
