// The process of a `Writer`. It asks for the system's address, and then answers each series with its writes.
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { loadSystem } from "./load-system.ts";
import { now, type Series, type Written } from "./writer.ts";

process.on("disconnect", () => process.exit(0));
const system = await loadSystem(process.argv[2] ?? "");
process.send?.([]);
const [{ address }] = await once(process, "message");
const write = await system.openWriter(address as never);
let last = 0;

async function writeNext(): Promise<Written> {
  const number = ++last;
  const began = now();
  const outcome = await write(number).then(
    (slot) => ({ slot, hasFailed: false }),
    () => ({ hasFailed: true }),
  );
  return { ...outcome, number, began, millis: now() - began };
}

process.on("message", async ({ count, rate }: Series) => {
  const writes: Promise<Written>[] = [];
  for (const start = now(); writes.length < count;) {
    writes.push(writeNext());
    await sleep(Math.max(0, start + (1_000 * writes.length) / rate - now()));
  }
  process.send?.(await Promise.all(writes));
});
process.send?.([]);
