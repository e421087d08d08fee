import { AttachmentError } from "@destiny/client/attachments/attachment-error";
import { chunksOf } from "@destiny/client/attachments/content";
import { describeContent } from "@destiny/client/attachments/object";
import type { AttachmentAccess } from "@destiny/client/attachments/references";
import { UploadClaims } from "@destiny/client/calls/upload-claims";
import type { User } from "@destiny/core/wire/clients/user-id";
import type { TestReplica } from "./test-replica.ts";

/** The uploads and downloads of one caller of a tested service. The bytes stay in memory. */
export function testAttachments(
  replica: TestReplica,
  key: string,
  user?: User,
): AttachmentAccess["attachments"] {
  return {
    async upload(content, type, options) {
      const { signal, onProgress } = options;
      const claims = new UploadClaims(
        replica.callerOf(key, user),
        async (operation) => replica.execute(operation, key, user).outcome,
      );
      const chunks: Uint8Array[] = [];
      for await (const chunk of chunksOf(content)) {
        signal?.throwIfAborted();
        chunks.push(new Uint8Array(chunk));
      }
      const { id, size } = await claims.claim(await describeContent(chunks), type, options);
      replica.hold(id, chunks);
      onProgress?.({ bytes: size, total: size });
      return { id, size };
    },
    async *download({ id, size }, { onProgress }) {
      const { answer, error } = replica.download(id, key, user);
      if (answer === "forbidden") {
        const reason = error === undefined ? "" : `, because mayDownload has thrown ${String(error)}`;
        throw new AttachmentError(
          "forbidden",
          `the service does not let this caller download the attachment${reason}`,
        );
      }
      if (answer === "erased") throw new AttachmentError("absent", "the attachment is erased or has expired");
      if (answer === "unknown") throw new AttachmentError("absent", "no command has taken the attachment");
      yield* answer.map((chunk) => chunk.slice());
      onProgress?.({ bytes: size, total: size });
    },
  };
}
