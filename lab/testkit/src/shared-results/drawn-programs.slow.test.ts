// Whatever a query reads and a command writes, a shared result equals that of an ordered read.
import { defineService } from "@destiny/core/service/defining/define-service";
import { Convertible } from "@destiny/core/service/versions/convertible";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  LOOKUP,
  lookUp,
  SIMPLE_COLLECTIONS,
  SUMMED_COLLECTIONS,
  WRITE,
  type Write,
  write,
} from "./collection-programs.ts";
import { CHANGE, change, container, type Free, READING, read } from "./plain-programs.ts";
import { type Call, ReadingReplica } from "./reading-replica.ts";

/** The members of a definition that run drawn programs. A command may fail after its changes. */
function functionsOf(
  run: (state: Free, program: Free) => void,
  ask: (state: Free, program: Free) => unknown,
) {
  const command = (state: Free, { program, fails }: Free): void => {
    run(state, program);
    if (fails) throw new Error("the command is undone");
  };
  const query = (state: Free, { program, member }: Free, context: Free): unknown => [
    ask(state, program) ?? null,
    (member && context[member]) ?? null,
  ];
  return { name: "drawn", commands: { command }, queries: { query } };
}

/** Draws queries, a few of which also read their context. */
function queriesOf(program: fc.Arbitrary<unknown>): fc.Arbitrary<Call[]> {
  const member = fc.oneof(
    { arbitrary: fc.constant(null), weight: 9 },
    fc.constantFrom("caller", "callerName", "user", "roles"),
  );
  const query = fc.record({ program, member }).map((drawn): Call => ["query", drawn as Free]);
  return fc.array(query, { minLength: 1, maxLength: 24, size: "max" });
}

type Event = Call | "step" | "checkpoint";

/** Draws commands, with a few background steps and checkpoints between them. */
function eventsOf(statement: fc.Arbitrary<unknown>): fc.Arbitrary<Event[]> {
  const program = fc.array(statement, { minLength: 1, maxLength: 3 });
  const fails = fc.oneof({ arbitrary: fc.constant(false), weight: 9 }, fc.constant(true));
  const command = fc.record({ program, fails }).map((drawn): Call => ["command", drawn as Free]);
  const other = fc.constantFrom<Event>("step", "step", "checkpoint");
  return fc.array(fc.oneof({ arbitrary: command, weight: 3 }, other), { maxLength: 16, size: "max" });
}

/** After each event, compares every client's repeated reads and live queries with its ordered reads. */
function compare(replica: ReadingReplica, all: readonly Call[], events: readonly Event[]): void {
  // The second client only repeats the queries whose results could differ for it, which halves the test's time.
  const personal = all.filter(([, drawn], at) => at === 0 || (drawn as Free).member !== null);
  const feeds = Object.entries({ ann: all, bob: personal }).map(([client, queries]) => ({
    client,
    queries,
    shown: replica.watch(client, queries),
  }));
  const check = (): void => {
    replica.settle();
    for (const { client, queries, shown } of feeds) {
      const ordered = replica.readOrdered(client, queries);
      expect(replica.read(client, queries), "repeated reads").toEqual(ordered);
      expect(shown, "live queries").toEqual(ordered);
    }
  };
  check();
  for (const event of events) {
    if (typeof event === "string") replica[event]();
    else replica.command(event);
    check();
  }
}

test("a plain state gives no old result", async () => {
  const property = fc.property(
    container(3),
    queriesOf(READING),
    eventsOf(CHANGE),
    (state, queries, events) => {
      const definition = { ...functionsOf(change, read), initial: () => state };
      compare(new ReadingReplica(defineService(definition as never).create()), queries, events);
    },
  );
  await fc.assert(property, { numRuns: 80 });
});

function versionOf(collections: object, more?: object): Free {
  const functions = functionsOf(write, lookUp);
  const fill = (state: Free, writes: Write[]): void => write(state, writes, true);
  const commands = { ...functions.commands, fill };
  return defineService({ ...functions, commands, collections, ...more } as never);
}

const SIMPLE = versionOf(SIMPLE_COLLECTIONS);
const SUMMED = versionOf(SUMMED_COLLECTIONS);
const following = (previous: Free, more?: object): Free =>
  versionOf(SUMMED_COLLECTIONS, { version: "2", previous, fromPrevious: "unchanged", ...more });
const doubled = (row: Free): Free => ({ ...row, amount: 2 * row.amount });
const CONVERTING = { convertEach: { bare: doubled, indexed: doubled } };

test.each([
  ["collections", 35, SUMMED, undefined],
  ["collections that get an index and sums", 8, SIMPLE, following(SIMPLE)],
  ["collections that are converted", 8, SUMMED, following(SUMMED, CONVERTING)],
])("%s give no old result", async (_, numRuns, first, next) => {
  const filling = fc.array(WRITE, { maxLength: 12, size: "max" });
  const property = fc.property(filling, queriesOf(LOOKUP), eventsOf(WRITE), (writes, queries, events) => {
    let replica = new ReadingReplica(first.create());
    for (const each of writes) replica.command(["fill", [each] as Free]);
    if (next !== undefined) {
      new Convertible(replica.service, [first, next]).prepare("2")();
      replica = new ReadingReplica(next.create(), replica);
    }
    compare(replica, queries, events);
  });
  await fc.assert(property, { numRuns });
});
