// The random choices of the loads. They have a fixed seed, so that a run can be repeated with the same calls.
import { Random } from "@destiny/core/kernel/random";

const CHARACTERS = ((random) =>
  Buffer.from(Uint8Array.from({ length: 1_000_000 }, () => random.below(256))).toString("base64url"))(
  new Random(2),
);

let random = new Random(1);

/** Makes the next choices the same as the first ones. */
export function startOver(): void {
  random = new Random(1);
}

/** Both bounds are included. */
export function uniform(least: number, most: number): number {
  return least + random.below(most - least + 1);
}

export function happens(percentage: number): boolean {
  return random.below(100) < percentage;
}

export function text(shortest: number, longest = shortest): string {
  const start = uniform(0, CHARACTERS.length - longest);
  return CHARACTERS.slice(start, start + uniform(shortest, longest));
}
