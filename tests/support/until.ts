/** Waits until a condition holds; rejects with what was last found instead, after `timeoutMillis`. */
export async function until(
  what: string,
  condition: () => boolean | Promise<boolean>,
  timeoutMillis = 120_000,
): Promise<void> {
  const giveUp = performance.now() + timeoutMillis;
  let last: unknown = "it does not hold";
  while (performance.now() < giveUp) {
    const began = performance.now();
    try {
      if (await condition()) return;
    } catch (error) {
      last = error;
    }
    // A condition that asks other processes would otherwise take the processor from the work that it waits for.
    await pause(Math.min(50 + 5 * (performance.now() - began), 250));
  }
  throw new Error(`not within ${timeoutMillis} ms: ${what}`, { cause: last });
}

export function pause(millis: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, millis));
}
