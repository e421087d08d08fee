// What the services hold that had earlier rules. Their old programs are the clients, as pages that stay open are.
import { expect } from "vitest";
import { entriesOf, POLLING, type Scene, sorted, summaryOf, sumOf, take, type Untyped } from "./scene.ts";
import { expectReplayed } from "./stores.ts";

/** A restored cluster gives its events new cursors. */
const withoutCursors = (events: readonly Untyped[]): object[] =>
  events.map(({ type, data }) => ({ type, data }));

export async function checkPlain(scene: Scene): Promise<void> {
  const service = (await scene.definition("plain.mjs"))(await scene.connect());
  expect(await service.all()).toEqual({ counts: { even: 11_130, odd: 11_025 }, notes: ["größer"] });
  expect(await service.add({ to: "odd", amount: 1 })).toBe(11_026);
}

export async function checkShelves(scene: Scene): Promise<void> {
  const service = (await scene.definition("shelves.mjs"))(await scene.connect());
  expect(await service.summary()).toEqual({ pages: 477_556, size: 791 });
}

/** The reminder "in a minute" fell due after the sample was written, and rings once. */
export async function checkReminders(scene: Scene): Promise<void> {
  const { totals, reminders, told } = scene.state;
  const definition = await scene.definition("reminders.mjs");
  const db = await scene.connect();
  const service = definition(db);
  await expect.poll(() => service.totals(), POLLING).toEqual({ ...totals, rung: 2 });
  expect(await service.reminders()).toEqual({
    ...reminders,
    "in a minute": { ...reminders["in a minute"], rang: 1 },
  });
  const events = scene.isRestored ? withoutCursors(scene.sample.events.slice(0, told)) : scene.sample.events;
  expect(await take(db.events(definition), events.length)).toMatchObject(events);
  expect(await service.add(5)).toBe(totals.sum + 5);
}

/** Each version has converted each task once. The export is of version 2, whose efforts are in minutes. */
export async function checkTasks(scene: Scene): Promise<void> {
  const { default: third, first, nameOf, taskOf } = await scene.samples.load("tasks.mjs");
  const db = await scene.connect();
  const service = third(db);
  const list = (of: string, index?: string) =>
    entriesOf({ page: (range: object) => service.page({ of, index, range }) });
  const factor = scene.isRestored ? 60 : 1;
  const tasks = [
    ...Object.entries<Untyped>(scene.state.added).map(([name, task]) => [
      name,
      { ...task, effort: task.effort * factor },
    ]),
    ...Array.from({ length: scene.sample.filled }, (_, number) => [nameOf(number), taskOf(number, 3_600)]),
  ];
  expect(await list("tasks")).toEqual(tasks);
  expect(await list("tasks", "byOwner")).toEqual(sorted(tasks, ([, { owner }]) => [owner]));
  expect(await list("tasks", "byEffort")).toEqual(sorted(tasks, ([, { effort, owner }]) => [effort, owner]));
  expect(await service.note("good")).toEqual({ words: ["two", "words"] });
  await expect(service.note("bad")).rejects.toMatchObject({ refusal: { code: "CONVERSION_FAILED" } });
  const { alarms } = scene.state;
  const rung = { ...alarms, ...(alarms.soon && { soon: { ...alarms.soon, rang: 1 } }) };
  await expect.poll(async () => Object.fromEntries(await list("alarms")), POLLING).toEqual(rung);
  expect([await service.disarm("century"), await service.disarm("cancelled")]).toEqual([true, false]);
  await first(db).add({ name: "d", owner: "eve", effort: 4 });
  expect((await list("tasks")).find(([name]) => name === "d")).toEqual([
    "d",
    { owner: "eve", effort: 14_400 },
  ]);
  const { events } = scene.sample;
  if (!scene.isRestored) expect(await take(db.events(third), events.length)).toMatchObject(events);
}

export async function checkOrders(scene: Scene): Promise<void> {
  const { sample, state } = scene;
  const definition = await scene.definition("orders.mjs");
  const removed = scene.connect("alice.key").then((db) => definition(db).count());
  await expect(removed).rejects.toMatchObject({ code: "NOT_ADMITTED" });
  const service = definition(await scene.connect("anna.key"));
  await expect
    .poll(() => service.all(), POLLING)
    .toEqual({ ...state.orders, soon: { ...state.orders.soon, settledFor: ["acme"] } });
  // The upgrade has built the index anew, so the stored cursor no longer fits it.
  const ofAcme = Object.keys(state.orders).filter((id) => state.orders[id].owner === "acme");
  const { entries } = await service.page({ equals: "acme" });
  expect(entries.map(([id]: string[]) => id)).toEqual(ofAcme.sort());
  expect(await service.place({ id: "new", cents: 200 })).toBe(202);

  const all = scene.isRestored
    ? withoutCursors(sample.events.filter(({ data }: Untyped) => data.id in state.orders))
    : sample.events;
  const carol = await scene.connect("carol.key");
  const own = all.filter(
    ({ type, data }: Untyped) => type === "placed" || state.orders[data.id].owner === carol.id,
  );
  expect(await take(carol.events(definition), own.length + 1)).toMatchObject([
    ...own,
    { data: { id: "new" } },
  ]);
}

export async function checkLots(scene: Scene): Promise<void> {
  const { sample, state } = scene;
  const definition = await scene.definition("lots.mjs");
  const db = await scene.connect("alice.key");
  const service = definition(db);
  if (!scene.isRestored) await expect.poll(() => service.lot("soon"), POLLING).toMatchObject({ open: false });
  const all = await entriesOf(service);
  expect({ ...summaryOf(all.filter(([id]) => id !== "soon")), count: all.length }).toEqual(state.entries);
  expect(await entriesOf(service, { index: "byHolder" })).toEqual(
    sorted(all, ([, { holder, cents }]) => [holder, cents]),
  );
  // The notes hold the values of a module's variable, and the last of them come from the replay of the log.
  expect(await service.notes()).toEqual(state.notes);
  await expect(service.offer([["half", 0.5]])).rejects.toThrow("does not fit its schema");
  if (!scene.isRestored)
    expect(await take(db.events(definition), sample.events.length)).toMatchObject(sample.events);
}

/** The same commands on two Maps say what must be there. The sample has one more shift, which was not answered. */
export async function checkStock(scene: Scene): Promise<void> {
  const { commands, COUNT } = await scene.samples.load("stock-1.mjs");
  const service = (await scene.definition("stock-2.mjs"))(await scene.connect());
  const shifts = (await entriesOf(service, { name: "shifts" })).length;
  expect(shifts).toBeGreaterThanOrEqual(scene.state.shifts);
  const model = { items: new Map(), shifts: new Map() };
  for (let from = 0; from < COUNT; from += 1_000) commands.fill(model, from);
  while (model.shifts.size < shifts) commands.shift(model);
  const all = sorted([...model.items], ([key]) => [key]);
  expect(summaryOf(await entriesOf(service, { name: "items", limit: 1_000 }))).toEqual(
    summaryOf(all.map(inKeyOrder)),
  );
  const onShelf = all.filter(([, { shelf }]) => shelf === 7);
  const totals: number[] = await service.totals(7);
  expect(totals).toEqual([all.length, sumOf(all, "pieces"), sumOf(onShelf, "pieces")]);
  await expect(service.add(["new", all[0][1]])).rejects.toMatchObject({ refusal: { code: "DUPLICATE_KEY" } });
}

function inKeyOrder([key, { number, pieces, shelf }]: Untyped): unknown {
  return [key, { number, pieces, shelf }];
}

/** The services `poll`, `shelf` and `tally` of 0.9.0 have the same calls. */
export function checkSmall(program: string): (scene: Scene) => Promise<void> {
  return async (scene) => {
    const { sample, state } = scene;
    const definition = await scene.definition(program);
    const db = await scene.connect();
    const service = definition(db);
    const found =
      program === "shelf.mjs" ? await entriesOfShelf(service) : Object.entries(await service.all());
    expect(summaryOf(found)).toEqual(state.state);
    const events = await take(db.events(definition), state.events.count);
    expect(state.events).toMatchObject(summaryOf(events.map(({ type, data }) => [type, data])));
    expect(await service.add({ name: "ann", text: "new" })).toBe(state.events.count + 1);
    expect(await service.callOff()).toBe(true);
    const repeated = definition(db, { idempotencyKey: "once" }).add({ name: "ann", text: "remark once" });
    await expectReplayed(repeated, sample.once.value, sample.once.until);
  };
}

async function entriesOfShelf(service: Untyped): Promise<Untyped[]> {
  const books = await entriesOf(service, { name: "books" });
  const byAuthor = sorted(books, ([, { author, pages }]) => [author, pages]);
  expect(await entriesOf(service, { name: "books", index: "byAuthor" })).toEqual(byAuthor);
  return [...books, ...(await entriesOf(service, { name: "remarks" }))];
}
