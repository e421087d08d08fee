import { attachment } from "@destiny/core/service/calling/attachment";
import { command } from "@destiny/core/service/calling/checked-function";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import type { Announcement, Attachment } from "@destiny/core/wire/attachments";
import { toHex } from "@destiny/core/wire/hex";
import { encodeUtf8 } from "@destiny/core/wire/utf8";

export const START = 1_800_000_000_000;

/** Keeps attachments by their ids. Only the uploader downloads. */
export const archive: Pick<ServiceVersion, "create"> = defineService({
  name: "archive",
  collections: { files: collection<Attachment>(), notes: collection<string>() },
  attachments: {
    mayUpload: (_, { type }) => type !== "text/html",
    mayDownload: (_, { uploader }, { caller, now }) => uploader === caller && now > 0,
  },
  commands: {
    keep: command(attachment(), ({ files }, file) => void files.set(file.attachment, file)),
    keepAndFail: command(attachment(), () => {
      throw new Error("failed");
    }),
    erase({ files, notes }, id: string, context) {
      const file = files.get(id);
      notes.set(id, "erased");
      return file !== undefined && context.erase(file);
    },
    eraseAndFail({ files }, id: string, context) {
      context.erase(files.get(id) as Attachment);
      throw new Error("failed");
    },
    eraseUnchecked: (_, id: string, context) => context.erase({ attachment: id, size: 0, type: "" }),
  },
});

/** A command of the {@link archive} about this attachment. */
export function commandOn(name: string, { id, size, type }: Announcement): Uint8Array {
  const argument = name.startsWith("keep") ? { attachment: toHex(id), size, type } : toHex(id);
  return encodeOperation(OperationKind.Command, encodeUtf8(JSON.stringify([name, argument])));
}
