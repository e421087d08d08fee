import { setTimeout as sleep } from "node:timers/promises";

/** Micros of this process's processors that each of `count` things takes, which `run` does. */
export async function cpuMicrosEach(count: number, run: () => Promise<unknown>): Promise<number> {
  const begun = process.cpuUsage();
  await run();
  const { user, system } = process.cpuUsage(begun);
  return (user + system) / count;
}

const REST_MILLIS = 1;

/**
 * Micros that one thing takes when it comes alone, after a rest: of this process's processors, and of the clock. Processes must be woken
 * then, and their caches are cold. The rests do not count.
 */
export async function restedMicros(
  count: number,
  run: () => Promise<unknown>,
): Promise<{ cpu: number; elapsed: number }> {
  let cpu = 0;
  let elapsed = 0;
  for (let i = 0; i < count; i += 1) {
    await sleep(REST_MILLIS);
    const begun = performance.now();
    cpu += await cpuMicrosEach(1, run);
    elapsed += (performance.now() - begun) * 1_000;
  }
  return { cpu: cpu / count, elapsed: elapsed / count };
}
