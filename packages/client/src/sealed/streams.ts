import {
  type PublicKeys,
  SEALED_LIMITS,
  type Sealed,
  type SealedLabel,
} from "@destiny/core/service/values/declared/sealed-value";
import { damaged, decrypterFor, encrypterFor, headerOf } from "./age-file.ts";
import type { KeyOpener } from "./key-opener.ts";
import { fileKeyOf } from "./values.ts";

type Bytes = ReadableStream<Uint8Array>;

/** A stream that computes its size from the size of its source. */
type SizedBytes = Bytes & { size(sourceBytes: number): number };

/** Encrypts bytes for the readers of a label, without padding. */
export async function sealStream(plain: Bytes, label: SealedLabel, keys: PublicKeys): Promise<SizedBytes> {
  return (await encrypterFor(label, keys)).encrypt(plain);
}

/**
 * Decrypts a file that must have this label. Rejects as `openValue` does. Each chunk is authenticated before it
 * is given, and the stream fails at a damaged one, or with the error of its source.
 */
export async function openStream(
  file: Bytes,
  label: SealedLabel & Pick<Sealed, "added">,
  opener: KeyOpener,
): Promise<SizedBytes> {
  const source = file.getReader();
  let failure: unknown = damaged(label);
  const fail = (): Promise<never> => Promise.reject(failure);
  try {
    const start = await readHeader(source);
    const decrypter = await decrypterFor(label, await fileKeyOf(label, headerOf(start), opener));
    const whole = streamOf(source, [start], (error) => {
      failure = error;
      return fail();
    });
    const plain: SizedBytes = await decrypter.decrypt(whole).catch(fail);
    return Object.assign(streamOf(plain.getReader(), [], fail), { size: plain.size });
  } catch (error) {
    source.cancel(error).catch(() => undefined);
    throw error;
  }
}

/** The key of a file that must have this label. Reads only the header. */
export async function fileKeyOfStream(
  file: Bytes,
  label: SealedLabel & Pick<Sealed, "added">,
  opener: KeyOpener,
): Promise<Uint8Array> {
  const source = file.getReader();
  const header = headerOf(await readHeader(source));
  await source.cancel();
  if (header === undefined) throw damaged(label);
  const decrypter = await decrypterFor(label, await fileKeyOf(label, header, opener));
  return decrypter.decryptHeader(header).catch(() => Promise.reject(damaged(label)));
}

async function readHeader(source: ReadableStreamDefaultReader<Uint8Array>): Promise<Uint8Array> {
  let start = new Uint8Array(0);
  while (start.length < SEALED_LIMITS.headerBytesMax && headerOf(start) === undefined) {
    const { done, value } = await source.read();
    if (done) break;
    start = new Uint8Array(Buffer.concat([start, value]));
  }
  return start;
}

function streamOf(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  first: Uint8Array[],
  fail: (error: unknown) => Promise<never>,
): Bytes {
  return new ReadableStream({
    async pull(controller) {
      const chunk = first.shift() ?? (await reader.read().catch(fail)).value;
      if (chunk === undefined) controller.close();
      else controller.enqueue(chunk);
    },
    cancel: (reason) => reader.cancel(reason),
  });
}
