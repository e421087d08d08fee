import type { ServerResponse } from "node:http";
import { sentBytesOf } from "@destiny/system/network/sent-bytes";

/** How often progress is checked within the time limit. */
const CHECKS = 10;

/**
 * Destroys a response once its client has taken no byte for `millis`. The caller clears the timer. A response
 * that shares its socket with others has its own `progress`.
 */
export function destroyWhenStalled(
  response: ServerResponse & { readonly progress?: number },
  millis: number,
): NodeJS.Timeout {
  const measure = (): number => response.progress ?? (response.socket ? sentBytesOf(response.socket) : 0);
  let last = measure();
  let idleChecks = 0;
  return setInterval(() => {
    const progress = measure();
    idleChecks = progress === last ? idleChecks + 1 : 0;
    last = progress;
    if (idleChecks >= CHECKS) response.destroy(new Error("the client has stalled"));
  }, millis / CHECKS).unref();
}
