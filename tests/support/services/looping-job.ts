import { collection, command, defineService } from "destiny";
import { z } from "zod";

/** Its job counts up to each stored number, under a low limit of work. */
export const loopingJob = defineService({
  name: "looping",
  limits: { work: 2_000 },
  collections: { numbers: collection<{ end: number; counted: boolean }>().withKey("number") },
  jobs: {
    count: {
      over: "numbers",
      each(_state, [, number]) {
        number.counted = true;
        try {
          for (let count = 0; count < number.end;) count += 1;
        } catch {
          // A function cannot hide that it has reached the limit.
        }
      },
    },
  },
  commands: {
    put: command(z.int(), ({ numbers }, end) => numbers.set(numbers.size, { end, counted: false })),
    start: (_state, _, { startJob }) => startJob("count"),
  },
});
