// Measures how the processor time of a put grows with the number of keys, in one replica's state machine. The two
// stores take short turns, so the machine's changing speed cancels in their ratio.
//
// Run: npm run bench -- growth --help
import { randomBytes, randomInt } from "node:crypto";
import { whole } from "@destiny/cli/options/options";
import { formatTable, note, printLine } from "@destiny/cli/output/print";
import { encodePutCommand } from "@destiny/core/key-value/plain-operations";
import { Command } from "commander";
import { OWN_CHECKOUT } from "../cluster/against.ts";
import { VALUE_BYTES } from "../cluster/clients.ts";
import { runToEnd } from "../cluster/command.ts";
import { numberText } from "../cluster/statistics.ts";
import { BuildProcess } from "../execution/build-process.ts";
import type { Totals } from "../execution/child-main.ts";

/** A turn has batches of 16 requests with 200 puts each. */
const TURN = { batches: 5, requests: 16, puts: 200 } as const;
const PUTS_PER_TURN = TURN.batches * TURN.requests * TURN.puts;
const GROWTH = 10;
const MEGABYTE = 1_048_576;

interface Options {
  readonly keys: number;
  readonly puts: number;
  readonly cache: number;
}

const listOf = <Item>(length: number, item: () => Item): Item[] => Array.from({ length }, item);

async function takeTurn(store: BuildProcess, nextKey: () => number): Promise<void> {
  // A put that repeats a key's value would change no page.
  const value = randomBytes(VALUE_BYTES);
  const request = () => listOf(TURN.puts, () => encodePutCommand(`load-${nextKey()}`, value));
  const batches = listOf(TURN.batches, () => listOf(TURN.requests, request));
  const { failures, lastFailure } = await store.ask({ type: "execute", batches });
  if (failures > 0) throw new Error(`a put has failed: ${lastFailure}`);
}

async function filledStore(keys: number, cache: number) {
  const store = new BuildProcess(OWN_CHECKOUT, undefined, cache * MEGABYTE, []);
  let written = 0;
  while (written < keys) await takeTurn(store, () => written++ % keys);
  note(`${numberText(keys)} keys are written`);
  return { keys, store, before: await store.ask({ type: "checkpoint" }) };
}

async function run({ keys, puts, cache }: Options): Promise<void> {
  const stores = [await filledStore(keys, cache), await filledStore(GROWTH * keys, cache)];
  const turns = Math.ceil(puts / PUTS_PER_TURN);
  for (let turn = 0; turn < turns; turn += 1)
    for (const { store, keys } of stores) await takeTurn(store, () => randomInt(keys));
  const measured = [];
  for (const { store, keys, before } of stores) {
    const after: Totals = await store.ask({ type: "checkpoint" });
    store.stop();
    const perPut = (name: "micros" | "writtenBytes") =>
      (after[name] - before[name]) / (turns * PUTS_PER_TURN);
    measured.push({ keys, micros: perPut("micros"), bytes: perPut("writtenBytes") });
  }
  const least = measured[0]?.micros ?? Number.NaN;
  const rows = measured.map(({ keys, micros, bytes }) =>
    [keys, micros, micros / least, bytes].map(numberText),
  );
  printLine(formatTable(["Keys", "µs a put", "Over the smaller store", "Bytes saved a put"], rows));
}

await runToEnd(
  new Command("npm run bench -- growth")
    .description("compare the cost of a put in two stores, of which one has ten times the keys")
    .option("--keys <n>", "the keys of the smaller store", whole(1, 1e7), 1_000_000)
    .option("--puts <n>", "the measured puts to random keys, in each store", whole(1, 1e9), 1_000_000)
    .option("--cache <megabytes>", "the size of the cache of pages", whole(1, 1e5), 1_400)
    .action(run),
);
