// A job runs many entries in one command. No service may be able to tell that from one command for each entry.
import { expect, test } from "vitest";
import { z } from "zod";
import { type Collection, collection, command, defineService } from "./index.ts";
import { testService } from "./testing.ts";

const Account = z.object({ cents: z.int().min(0), seat: z.int() });

interface State {
  readonly accounts: Collection<z.infer<typeof Account>>;
  readonly copies: Collection<object>;
}

const AMOUNTS = [-100, 100, 7, -300, 5];
const accountOf = ({ accounts }: State, name: string) => accounts.get(name) as z.infer<typeof Account>;

const VISITS: Record<string, (state: State, number: number) => void> = {
  "a value that is invalid only after one entry": (state, number) => {
    accountOf(state, "0").cents += AMOUNTS[number] as number;
    state.copies.set(`paid ${number}`, {});
  },
  "a unique key that is taken only after one entry": (state, number) => {
    accountOf(state, `${number}`).seat += 1;
  },
  "an object that is stored twice, and changed by a later entry": (state, number) => {
    const account = accountOf(state, "0");
    account.cents += 10;
    state.copies.set(`${number}`, account);
  },
  "members that storing sorts or drops": ({ copies }, number) => {
    copies.set(`${number}`, { z: Object.keys(copies.get(`${number - 1}`) ?? {}), absent: undefined, a: 1 });
  },
};

function open(visit: (state: State, number: number) => void) {
  return testService(
    defineService({
      name: "visits",
      collections: {
        tasks: collection<number>().withKey("number"),
        accounts: collection(Account).withIndexes({ bySeat: { key: ({ seat }) => seat, unique: true } }),
        copies: collection<object>(),
      },
      initial({ tasks, accounts }) {
        for (const seat of AMOUNTS.keys()) {
          tasks.set(seat, 0);
          accounts.set(`${seat}`, { cents: 0, seat });
        }
      },
      jobs: { all: { over: "tasks", each: (state, [number]) => visit(state, number) } },
      commands: {
        one: command(z.int(), (state, number) => visit(state, number)),
        all: (_state, _, { startJob }) => startJob("all"),
      },
    }),
  );
}

test.each(Object.entries(VISITS))("a job has the effects of single commands: %s", async (_, visit) => {
  const [single, job] = [open(visit), open(visit)];
  const errors: string[] = [];
  for (const number of AMOUNTS.keys())
    await single
      .client("ann")
      .one(number)
      .catch(({ message }) => errors.push(message));
  await job.client("ann").all();
  job.runSteps();

  const entriesOf = ({ state }: typeof job) => [...state.accounts.entries(), ...state.copies.entries()];
  expect(entriesOf(job)).toEqual(entriesOf(single));
  expect(job.failures.map(({ error }) => error)).toEqual(errors);
});
