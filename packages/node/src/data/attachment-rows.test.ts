import { FaultModel } from "@destiny/core/kernel/fault-model";
import { PartEntries } from "@destiny/core/replica/checkpoints/forms/tree-form";
import { Schedule } from "@destiny/core/replica/execution/time/schedule";
import { AttachmentTable } from "@destiny/core/replica/state/attachments/attachment-table";
import { EventLog } from "@destiny/core/replica/state/events/event-log";
import { Part } from "@destiny/core/replica/state/tree/tree-parts";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { pagesOf } from "@destiny/core/service/versions/convertible";
import type { AttachmentState } from "@destiny/core/wire/attachments";
import { fromHex } from "@destiny/core/wire/hex";
import { toDigest } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { expect, test } from "vitest";
import { z } from "zod";
import type { AttachmentRow } from "./data-report.ts";
import { removeMentioned } from "./mentioned-ids.ts";
import { answerQuestion, type DataSource } from "./read-data.ts";

const CALLER = "a".repeat(32);
const idOf = (number: number): string => String(number).padStart(64, "f");
const entries = (): PartEntries => new PartEntries(new StoreInMemory().tree, Part.Events);
const notes = defineService({
  name: "notes",
  collections: { notes: collection<string>() },
  commands: {
    set({ notes }, pairs: [string, string][]) {
      for (const [key, value] of pairs) notes.set(key, value);
    },
  },
});

/** A replica whose attachments, numbered from 0, are in these states. */
function replicaWith(states: readonly AttachmentState[]) {
  const service = notes.create();
  service.state.setFeatureLevel?.(9);
  const attachments = new AttachmentTable({
    self: 0,
    faults: FaultModel.hybrid(3),
    hostKeys: [],
    hash: digestOf,
    ownerOf: (caller) => caller,
  });
  attachments.open(entries());
  for (const [number, state] of states.entries()) {
    const upload = { id: toDigest(fromHex(idOf(number))), size: 4, type: "text/plain" };
    attachments.advance(attachments.announce(upload, CALLER, 0), state);
  }
  const schedule = new Schedule(entries());
  const { state } = service;
  const source = { replica: 0, slot: 0, service, state, events: new EventLog({}), schedule, attachments };
  return { source, set: (...pairs: string[][]) => service.apply(encodeJson(["set", pairs])) };
}

async function listed(current: () => DataSource | null, after?: string): Promise<AttachmentRow[]> {
  const report = await answerQuestion(current, { view: "attachments", limit: 1, after });
  if (report?.view !== "attachments") throw new Error(Object(report).error);
  return [...report.rows, ...(report.next === undefined ? [] : await listed(current, report.next))];
}

const filler = (length: number) => Array.from({ length }, (_, index) => [`m${index}`, "text"]);

test("the pages list the taken attachments that no value, key or scheduled command has", async () => {
  const { source, set } = replicaWith(["taken", "taken", "taken", "taken", "available", "erased", "taken"]);
  set(...filler(100), ["z", `see ${idOf(1)}`], [`a${idOf(2)}0`, ""]);
  source.schedule.add({ at: 5, caller: CALLER, command: encodeJson(["later", idOf(3)]) }, 1);
  const row = { size: 4, type: "text/plain", uploader: "61".repeat(32) };
  expect(await listed(() => source)).toEqual([0, 6].map((each) => ({ ...row, attachment: idOf(each) })));
});

test("a reference is found although a command moves it to a part that the search has passed", () => {
  const { source, set } = replicaWith([]);
  set(...filler(100), ["z", idOf(1)], ["y", idOf(2)]);
  const sought = new Set([0, 1, 2].map(idOf));
  const steps = removeMentioned(sought, source.state, () => []);
  steps.next();
  set(["z", ""], ["a", idOf(1)], ["y", ""], [`a${idOf(2)}`, ""]);
  Array.from(steps);
  expect([...sought]).toEqual([idOf(0)]);
  expect(source.state.entryWatchers?.size).toBe(0);
});

test("a reference is found although a command moves it into a binary row that the search has passed", () => {
  const service = defineService({
    name: "papers",
    collections: { papers: collection(z.object({ title: z.string(), file: z.string() })) },
    commands: {
      set: ({ papers }, [key, file]: [string, string]) => void papers.set(key, { title: "ü", file }),
    },
  }).create();
  const set = (key: string, file: string) => service.apply(encodeJson(["set", [key, file]]));
  for (const [key = ""] of filler(100)) set(key, "");
  service.state.background?.beforeCheckpoint?.();
  set("z", idOf(1));
  const sought = new Set([0, 1].map(idOf));
  const steps = removeMentioned(sought, service.state, () => []);
  steps.next();
  set("z", "");
  set("a", idOf(1));
  Array.from(steps);
  expect([...sought]).toEqual([idOf(0)]);
  expect(Buffer.concat(pagesOf(service.state)).includes(`"${idOf(1)}"`)).toBe(false);
});

test("a search fails if the state is replaced meanwhile", async () => {
  const { source, set } = replicaWith(["taken"]);
  set(...filler(5_000));
  const search = listed(() => source);
  source.attachments.openings += 1;
  await expect(search).rejects.toThrow("ask again");
  expect(source.state.entryWatchers?.size).toBe(0);
});
