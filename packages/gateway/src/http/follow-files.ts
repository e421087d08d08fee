import { stat } from "node:fs/promises";

/**
 * Files are polled, because notifications miss a replaced link, as in a Kubernetes secret, and changes on
 * network file systems.
 */
const POLL_MILLIS = 1_000;

/**
 * Calls `reload` at the first look, whenever one of the files has changed, and at SIGHUP. While `reload`
 * throws, it is called at every look, because the cause may pass without a change of the files; `onRefused`
 * gets each cause once. Returns the function that stops this.
 */
export function followFiles(
  paths: readonly string[],
  reload: () => void,
  onRefused: (cause: string) => void,
): () => void {
  let lastStamp: string | undefined;
  let lastCause: string | undefined;
  // One look at a time, so that a disk that hangs occupies only one thread.
  let isLooking = false;
  const look = async (): Promise<void> => {
    if (isLooking) return;
    isLooking = true;
    const stamp = await stampOf(paths);
    isLooking = false;
    if (stamp === undefined || (stamp === lastStamp && lastCause === undefined)) return;
    try {
      reload();
      lastCause = undefined;
    } catch (error) {
      const { message } = error as Error;
      if (stamp !== lastStamp || message !== lastCause) onRefused(message);
      lastCause = message;
    }
    lastStamp = stamp;
  };
  const onHangup = (): void => {
    lastStamp = undefined;
    void look();
  };
  const timer = setInterval(() => void look(), POLL_MILLIS).unref();
  process.on("SIGHUP", onHangup);
  return () => {
    clearInterval(timer);
    process.off("SIGHUP", onHangup);
  };
}

/** A text that changes with the files. A pipe has none, because it can be read only once. */
async function stampOf(paths: readonly string[]): Promise<string | undefined> {
  let stamp = "";
  for (const path of paths) {
    const file = await stat(path).catch(() => undefined);
    if (file?.isFile() === false) return undefined;
    stamp += `${file?.ino} ${file?.ctimeMs} ${file?.size},`;
  }
  return stamp;
}
