import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { forkNode } from "@destiny/system/process/start-node";
import { openProbeMesh, type ProbeCertificates, probeCertificates } from "./probe-mesh.ts";
import { cpuMicrosEach } from "./timing.ts";

/** The instructions for the process that echoes frames. */
export interface EchoPlan {
  readonly port: number;
  readonly certificates: ProbeCertificates;
  readonly delayMillis: number;
}

/**
 * The processor microseconds that this process spends on one echo: sending a frame to another process, waking
 * the event loop, and receiving the frame back. The echo is delayed so that the loop sleeps in between.
 */
export async function echoMicros(bytes: number, delayMillis: number, count: number): Promise<number> {
  const certificates = await probeCertificates();
  let onFrame: () => void = () => undefined;
  const { mesh, linked } = await openProbeMesh({ self: 0, certificates, onFrame: () => onFrame() });
  const entry = fileURLToPath(new URL("../../dist/calibrate/echo-main.js", import.meta.url));
  const child = forkNode(entry, [], {
    serialization: "advanced",
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  const gone = once(child, "exit");
  try {
    const plan: EchoPlan = { port: mesh.port, certificates, delayMillis };
    child.send(plan);
    await Promise.race([
      linked,
      gone.then(() => Promise.reject(new Error("the process that echoes is gone"))),
    ]);
    const frame = new Uint8Array(bytes);
    const echo = (times: number): Promise<void> =>
      new Promise((resolve) => {
        let left = times;
        onFrame = () => {
          left -= 1;
          if (left === 0) resolve();
          else mesh.send(1, frame);
        };
        mesh.send(1, frame);
      });
    await echo(count / 10);
    return await cpuMicrosEach(count, () => echo(count));
  } finally {
    if (child.connected) child.disconnect();
    await gone;
    await mesh.close();
  }
}
