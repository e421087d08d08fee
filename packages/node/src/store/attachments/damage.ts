import { FalseBytesError } from "@destiny/client/attachments/object";

/** Whether a read has failed because the file is missing or damaged. */
export function isDamage(error: unknown): boolean {
  return error instanceof FalseBytesError || ["ENOENT", "EIO", "EBADMSG"].includes(Object(error).code);
}

/** Whether a write has failed for lack of room. */
export function isFull(error: unknown): boolean {
  return ["ENOSPC", "EDQUOT"].includes(Object(error).code);
}
