import { expect, onTestFinished, test, vi } from "vitest";
import { type Attachment, attachment, collection, command, defineService, internal } from "../index.ts";
import { attachmentsOf, testService } from "../testing.ts";

const File = attachment();
const plants = defineService({
  name: "plants",
  attachments: { mayUpload: () => true },
  collections: { contacts: collection<Attachment>(), byId: collection<number>() },
  commands: {
    set: command(File, ({ contacts }, file) => void contacts.set("p", file)),
    replace: command(File, ({ contacts }, file, { erase }) => {
      erase(contacts.get("p") as Attachment);
      contacts.set("p", file);
    }),
    copyToKey: ({ contacts, byId }) => void byId.set(`a${contacts.get("p")?.attachment}`, 1),
    dropKey: ({ byId }, id: string) => byId.delete(`a${id}`),
    dropAndFail({ contacts }) {
      contacts.delete("p");
      throw new Error("undone");
    },
    moveToTimer({ contacts }, _, { now, schedule }) {
      const id = schedule(now + 1, "later", contacts.get("p"));
      contacts.delete("p");
      return id;
    },
    later: internal(() => null),
    stop: (_, id: string, { cancel }) => cancel(id),
    announce: command(File, (_, file, { emit }) => emit("seen", file)),
  },
});
const plain = defineService({
  name: "plants",
  attachments: {},
  initial: () => ({ files: [] as Attachment[], archive: [] as Attachment[] }),
  commands: {
    add: command(File, ({ files }, file) => files.push(file)),
    archive: ({ files, archive }) => archive.push(...files.splice(0)),
    clear: ({ archive }) => archive.splice(0).length,
  },
});

/** Returns a function that gives the cause and the attachment of each new warning. */
function watchWarnings(): () => string[][] {
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  return () =>
    warn.mock.calls
      .splice(0)
      .map(([text]) => /^the (.+) has dropped .* (\w{64}),/.exec(String(text))?.slice(1) ?? []);
}

function open() {
  const tested = testService(plants, { realm: false });
  const ann = tested.client("ann");
  return { tested, ann, upload: () => attachmentsOf(ann).upload("Olga"), warnings: watchWarnings() };
}

test("a command that replaces a reference warns once, unless it erases the attachment or fails", async () => {
  const { ann, upload, warnings } = open();
  const first = await upload();
  await ann.set(first);
  await expect(ann.dropAndFail()).rejects.toThrow("undone");
  expect(warnings()).toEqual([]);
  await ann.set(await upload());
  expect(warnings()).toEqual([["command set", first.attachment]]);
  await ann.replace(await upload());
  expect(warnings()).toEqual([]);
});

test("an id within a key is a reference, and an event is none", async () => {
  const { ann, upload, warnings } = open();
  const file = await upload();
  await ann.set(file);
  await ann.copyToKey();
  await ann.set(await upload());
  expect(warnings()).toEqual([]);
  await ann.dropKey(file.attachment);
  expect(warnings()).toEqual([["command dropKey", file.attachment]]);
  const announced = await upload();
  await ann.announce(announced);
  expect(warnings()).toEqual([["command announce", announced.attachment]]);
});

test.each(["later", "stop"])("a scheduled command holds a reference until %s", async (name) => {
  const { tested, ann, upload, warnings } = open();
  const file = await upload();
  await ann.set(file);
  const id = await ann.moveToTimer();
  expect(warnings()).toEqual([]);
  if (name === "stop") await ann.stop(id);
  tested.advance(10);
  expect(warnings()).toEqual([[`command ${name}`, file.attachment]]);
});

test("an upgrade whose conversion drops a reference warns", async () => {
  const warnings = watchWarnings();
  const tested = testService(plain, { realm: false });
  const file = await attachmentsOf(tested.client("ann")).upload("Olga");
  await tested.client("ann").add(file);
  const empty = () => ({ files: [] });
  tested.upgrade(
    defineService({
      name: "plants",
      version: 2,
      previous: plain,
      convertsFrom: 1,
      convert: empty,
      initial: empty,
      commands: {},
    }),
  );
  expect(warnings()).toEqual([["upgrade to version 2", file.attachment]]);
});

test("a plain state warns of a dropped reference, and not of a moved one", async () => {
  const warnings = watchWarnings();
  const ann = testService(plain, { realm: false }).client("ann");
  const file = await attachmentsOf(ann).upload("Olga");
  await ann.add(file);
  await ann.archive();
  expect(warnings()).toEqual([]);
  await ann.clear();
  await ann.clear();
  expect(warnings()).toEqual([["command clear", file.attachment]]);
});
