import {
  type Attachment,
  attachment,
  command,
  defineService,
  type SealedAttachment,
  sealedAttachment,
} from "destiny";
import { z } from "zod";

/** A sealed attachment of the entry "7". */
export const Offer = sealedAttachment("offer");

/** Keeps attachments, and gives them to every client but those named "rival". */
// biome-ignore lint/style/noDefaultExport: replicas load the default export.
export default defineService({
  name: "folder",
  initial: () => ({
    files: {} as Record<string, Attachment>,
    offers: {} as Record<string, SealedAttachment>,
  }),
  attachments: {
    mayDownload: (_state, _file, { callerName }) => callerName !== "rival",
    mayUpload: (_state, _file, { callerName }) => callerName !== "rival",
  },
  commands: {
    add: command(
      attachment({ types: ["application/*", "image/*", "text/*"] }),
      ({ files }, file) => (files[file.attachment] = file),
    ),
    erase: command(z.string(), ({ files }, id, { erase }) => erase(files[id] as Attachment)),
    offer: command(Offer, ({ offers }, offer) => {
      Offer.require(offer, { entry: "7" });
      offers[offer.attachment] = offer;
    }),
    share: command(z.object({ id: z.string(), grant: Offer.grant }), ({ offers }, { id, grant }) =>
      Offer.addReaders(offers[id] as SealedAttachment, grant),
    ),
  },
});
