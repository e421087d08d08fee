import type { InitializeHook, ResolveHook } from "node:module";
import type { MessagePort } from "node:worker_threads";

let port: MessagePort;

/** For `module.register`: takes the port for the reports. @public */
export const initialize: InitializeHook<MessagePort> = (given) => {
  port = given;
};

/** For `module.register`: reports the importer, the name and the result of each import. @public */
export const resolve: ResolveHook = async (name, context, nextResolve) => {
  const result = await nextResolve(name, context);
  port.postMessage([context.parentURL ?? "", name, result.url]);
  return result;
};
