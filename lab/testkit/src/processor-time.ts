/**
 * The processor time of `work` in multiples of that of `yardstick`. Unlike a time in seconds, this ratio does not
 * depend on the machine's speed or load.
 */
export function relativeCost(work: () => void, yardstick: () => void): number {
  return microsOf(work) / microsOf(yardstick);
}

function microsOf(work: () => void): number {
  const before = process.threadCpuUsage();
  work();
  const { user, system } = process.threadCpuUsage(before);
  return user + system;
}
