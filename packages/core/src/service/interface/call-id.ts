/** Only so many bytes of a call decide its id. A replica keeps at least as many of each recent call. */
const BYTES_MAX = 4_096;
const FNV_OFFSET = 0x811c_9dc5;
const FNV_PRIME = 0x0100_0193;

/**
 * The id by which an operator finds a call: a checksum (FNV-1a) of the caller in hexadecimal, and of the bytes that
 * the service gets. No message carries it, so a call has it also without a slot or a reply. A repeated call has the same id.
 */
export function callIdOf(caller: string, body: Uint8Array): string {
  let sum = FNV_OFFSET;
  for (let at = 0; at < caller.length; at += 1) sum = Math.imul(sum ^ caller.charCodeAt(at), FNV_PRIME);
  const length = Math.min(body.length, BYTES_MAX);
  for (let at = 0; at < length; at += 1) sum = Math.imul(sum ^ (body[at] as number), FNV_PRIME);
  return (sum >>> 0).toString(16).padStart(8, "0");
}
