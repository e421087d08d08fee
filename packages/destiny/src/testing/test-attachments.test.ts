import { expect, test } from "vitest";
import { z } from "zod";
import {
  type Attachment,
  attachment,
  collection,
  command,
  defineService,
  internal,
  query,
} from "../index.ts";
import { attachmentsOf, testId, testService } from "../testing.ts";

const Pdf = attachment({ maxBytes: 10, types: ["application/pdf", "image/*"] });
const Taken = attachment({ taken: true });
const folders = defineService({
  name: "folders",
  roles: ["auditor"],
  collections: { files: collection(z.object({ file: Pdf })) },
  attachments: {
    mayUpload: (_, __, { caller }) => caller !== BANNED,
    mayDownload: ({ files }, file, { caller, roles }) =>
      file.uploader === caller || (roles.includes("auditor") && files.has(file.attachment)),
  },
  commands: {
    add: command(
      { anyone: true, argument: z.object({ list: z.array(Pdf), note: z.unknown().optional() }) },
      ({ files }, { list }) => {
        for (const file of list) files.set(file.attachment, { file });
      },
    ),
    addBriefly: command(
      { anyone: true, argument: Pdf },
      (_, file, { schedule, now }) => void schedule(now + 1_000, "expire", file),
    ),
    expire: internal(Pdf, (_, file, context) => ({ ...context }).erase(file)),
    eraseGiven: command({ anyone: true }, (_, given, { erase }) =>
      (given as { deep: Attachment[] }).deep.map((file) => erase(file)),
    ),
    purge: command({ role: "auditor", argument: z.array(Taken) }, (_, list, { erase }) =>
      list.map((file) => erase(file)),
    ),
    mixed: command(
      {
        anyone: true,
        argument: z.object({ old: Taken, next: z.optional(Pdf), note: z.unknown().optional() }),
      },
      () => null,
    ),
  },
  queries: { echo: query({ anyone: true, argument: Pdf }, (_, file) => file) },
});
const BANNED = testId("banned");

function open() {
  const tested = testService(folders);
  const ann = tested.client("ann");
  const bob = tested.client("bob");
  const upload = (text = "terms", type = "application/pdf") => attachmentsOf(ann).upload(text, { type });
  const read = (caller: object, file: Attachment) =>
    attachmentsOf(caller)
      .download(file)
      .text()
      .catch(({ code }) => code);
  return { tested, ann, bob, upload, read };
}

test("the service decides who uploads and downloads, and a query takes nothing", async () => {
  const { tested, ann, bob, upload, read } = open();
  const file = await upload();
  expect(await read(ann, await ann.echo(file))).toBe("NO_ATTACHMENT");
  await ann.add({ list: [file] });
  const callers = [ann, bob, tested.user("eve", { roles: ["auditor"] })];
  expect(await Promise.all(callers.map((each) => read(each, file)))).toEqual(["terms", "FORBIDDEN", "terms"]);
  await expect(
    attachmentsOf(tested.client("banned")).upload("x", { type: "image/png" }),
  ).rejects.toMatchObject({
    code: "FORBIDDEN",
  });
});

test("a seen reference reaches no command, with or without a schema", async () => {
  const { ann, bob, upload } = open();
  const file = await upload();
  await ann.add({ list: [file] });
  await expect(bob.add({ list: [file] })).rejects.toThrow("was not uploaded by this caller");
  await expect(bob.eraseGiven({ deep: [file] })).rejects.toThrow(
    "takes only what it declares with attachment()",
  );
  await expect(bob.add({ list: [], note: file })).rejects.toThrow("where the schema declares none");
  await expect(bob.eraseGiven({ deep: [{ ...file, size: -1 }] })).rejects.toThrow("must be the reference");
});

test("a command erases by a reference that it does not take, which opens no other place to that reference", async () => {
  const { tested, ann, bob, upload, read } = open();
  const file = await upload();
  const unused = await upload();
  await ann.add({ list: [file] });
  await expect(bob.mixed({ old: file, next: file })).rejects.toThrow("was not uploaded by this caller");
  await expect(bob.mixed({ old: file, note: file })).rejects.toThrow("where the schema declares none");
  await expect(ann.add({ list: [file] })).rejects.toThrow("attachment({ taken: true })");
  const listed = { ...file, uploader: testId("ann") };
  const eve = tested.user("eve", { roles: ["auditor"] });
  await expect(eve.purge([file.attachment as never])).rejects.toThrow("expected the reference");
  expect(await eve.purge([listed, unused])).toEqual([true, false]);
  expect(await read(ann, file)).toBe("NO_ATTACHMENT");
  await ann.add({ list: [unused] });
  expect(() => attachment({ taken: true, maxBytes: 1 })).toThrow("the only option");
});

test("the schema limits size and type, and one upload fills one place", async () => {
  const { ann, upload } = open();
  await expect(upload("eleven bytes"), "although a command has no schema").rejects.toThrow(
    "more than 10 bytes",
  );
  await expect(ann.add({ list: [{ ...(await upload()), size: 11 }] })).rejects.toThrow("may have 10");
  await expect(ann.add({ list: [{ ...(await upload()), type: "text/html" }] })).rejects.toThrow(
    "must have application/pdf or",
  );
  const image = await upload("x", "Image/PNG; a=b");
  await expect(ann.add({ list: [image, image] })).rejects.toThrow("occurs twice");
  await ann.add({ list: [image] });
});

test("a scheduled command erases, and an upload expires", async () => {
  const { tested, ann, upload, read } = open();
  const brief = await upload();
  const unused = await upload();
  await ann.addBriefly(brief);
  expect(await read(ann, brief)).toBe("terms");
  expect(tested.advance(3_600_000).map(({ error }) => error)).toEqual([undefined]);
  expect(await read(ann, brief)).toBe("NO_ATTACHMENT");
  await expect(ann.add({ list: [unused] })).rejects.toThrow("has expired");
});

test("a client cannot ask the replica's questions", () => {
  const question = new TextEncoder().encode('["attachments.mayUpload",{}]');
  expect(() => folders.create().query(question)).toThrow("nothing of this name");
});

test("a service without the member takes no uploads, and mistakes in it are named", async () => {
  const plain = { name: "plain", initial: () => ({}), commands: {} };
  const tested = testService(
    defineService({ ...plain, commands: { has: (_, __, context) => "erase" in context } }),
  );
  const ann = tested.client("ann");
  expect(await ann.has()).toBe(false);
  await expect(attachmentsOf(ann).upload("x")).rejects.toThrow("lacks the member attachments");
  expect(() => defineService({ ...plain, attachments: { mayDownlaod: 1 } as never })).toThrow("mayDownload");
  expect(() => attachment({ types: ["pdf"] })).toThrow("must list media types");
});
