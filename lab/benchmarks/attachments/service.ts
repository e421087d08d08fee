import { type Attachment, attachment, collection, command, defineService, sealedAttachment } from "destiny";
import { z } from "zod";

const Sealed = sealedAttachment("file");

/** Keeps references, or rows that only look like them. */
// biome-ignore lint/style/noDefaultExport: replicas load the default export of a service's module.
export default defineService({
  name: "files",
  rules: "0.7",
  collections: { rows: collection<object>() },
  attachments: { mayDownload: () => true },
  commands: {
    keep: command(z.array(attachment()), ({ rows }, all) => {
      for (const each of all) rows.insert(each.attachment, each);
    }),
    erase: command(z.array(z.string()), ({ rows }, ids, { erase }) => {
      for (const id of ids) {
        erase(rows.get(id) as Attachment);
        rows.delete(id);
      }
    }),
    keepSealed: command(Sealed, ({ rows }, file) => {
      Sealed.require(file, { entry: file.label.entry });
      rows.insert(file.attachment, file);
    }),
    note: command(z.array(z.string()), ({ rows }, ids) => {
      for (const id of ids) rows.insert(id, { attachment: id, size: 20, type: "text/plain" });
    }),
  },
});
