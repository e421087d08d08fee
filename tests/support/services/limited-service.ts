import { collection, defineService } from "destiny";

function countTo(end: number): number {
  let count = 0;
  while (count < end) count += 1;
  return count;
}

/** Stores numbers, and has a low limit of work. */
export const first = defineService({
  name: "limited",
  limits: { work: 1_000 },
  collections: { numbers: collection<number>() },
  commands: {
    put: ({ numbers }, value: number) => numbers.set(String(value), value),
    read({ numbers }, times: number) {
      for (let done = 0; done < times; done += 1) numbers.get("1");
    },
  },
});

/** Its conversion is beyond the limit for a large number. */
export const second = defineService({
  name: "limited",
  version: 2,
  previous: first,
  limits: { work: 1_000 },
  collections: { numbers: collection<number>() },
  convertsFrom: 1,
  convertEach: { numbers: countTo },
  commands: {},
});
