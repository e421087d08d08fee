import { type Attachment, attachment, command, defineService } from "destiny";

/** Keeps attachments, which only their uploaders may download. */
// biome-ignore lint/style/noDefaultExport: a replica loads the default export of the file.
export default defineService({
  name: "files",
  initial: () => ({ files: {} as Record<string, Attachment> }),
  attachments: { mayDownload: (_state, { uploader }, { caller }) => uploader === caller },
  commands: {
    keep: command(attachment(), ({ files }, file) => {
      files[file.attachment] = file;
    }),
    drop: ({ files }, id: string) => delete files[id],
    purge: command(attachment({ taken: true }), (_, file, { erase }) => erase(file)),
    erase({ files }, id: string, { erase }) {
      erase(files[id] as Attachment);
      delete files[id];
    },
  },
});
