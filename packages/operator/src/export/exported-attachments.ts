// An export may have attachments between the tree and the version files. For each attachment
// that the state keeps, in the tree's order, it has the byte PRESENT and the object, or the byte ABSENT. The state
// has their ids and sizes, so its certificate covers their bytes. From feature level 9, the list leaves out the
// uploads that no command has taken.
import {
  type ByteParts,
  FalseBytesError,
  type ObjectName,
  ObjectVerifier,
  objectBytes,
  pieceCount,
  pieceOffset,
} from "@destiny/client/attachments/object";
import { toHex } from "@destiny/core/wire/hex";
import { ExportError } from "@destiny/node/host/export/format";

const ABSENT = 0;
const PRESENT = 1;
/** How many attachments are asked for before their turn, so that small ones do not each wait for a round trip. */
const AHEAD = 32;
const NAMED_ABSENT_MAX = 10;

/** The attachments that an export has, and the number of those that its state lists and it lacks. */
export interface ExportedAttachments {
  count: number;
  bytes: number;
  absent: number;
}

/** Takes an object's verified pieces, and must read them all. */
export type AttachmentSink = (name: ObjectName, pieces: ByteParts) => Promise<void>;

/** Where a new export gets its attachments. */
export interface AttachmentSupply {
  /** The verified pieces of an object. Throws {@link AbsentAttachment} if the export must do without it. */
  piecesOf(name: ObjectName): AsyncGenerator<Uint8Array>;
  readonly log?: ((line: string) => void) | undefined;
}

/** The message says why, as a clause. */
export class AbsentAttachment extends Error {}

/** The cluster has given up the attachment on purpose since the exported state, so the export needs it no more. */
export class EndedAttachment extends AbsentAttachment {}

/** The end of an export that is being written. */
interface ExportEnd {
  readonly length: number;
  append(bytes: Uint8Array): Promise<void>;
  truncate(length: number): Promise<void>;
}

/** What these attachments add to an export that has them all. */
export function sectionBytesOf(names: readonly ObjectName[]): number {
  return names.reduce((sum, { size }) => sum + 1 + objectBytes(size), 0);
}

/** What these attachments add to an export that has none of them. */
export function absentMarksOf(names: readonly ObjectName[]): Uint8Array {
  return new Uint8Array(names.length).fill(ABSENT);
}

/** Appends these attachments. `lost` counts the absent ones that the cluster should still have. */
export async function writeAttachments(
  names: readonly ObjectName[],
  supply: AttachmentSupply,
  out: ExportEnd,
): Promise<{ attachments: ExportedAttachments; lost: number }> {
  const found = { count: 0, bytes: 0, absent: 0 };
  let lost = 0;
  const begin = (name: ObjectName) => {
    const pieces = supply.piecesOf(name);
    const head = pieces.next();
    head.catch(() => undefined); // The failure is thrown in the attachment's turn.
    return { name, pieces, head };
  };
  const begun = names.slice(0, AHEAD).map(begin);
  for (let next = begun.shift(), index = AHEAD; next !== undefined; next = begun.shift(), index += 1) {
    begun.push(...names.slice(index, index + 1).map(begin));
    const start = out.length;
    try {
      await out.append(Buffer.concat([Uint8Array.of(PRESENT), (await next.head).value]));
      for await (const piece of next.pieces) await out.append(piece);
      found.count += 1;
      found.bytes += next.name.size;
    } catch (error) {
      if (!(error instanceof AbsentAttachment)) throw error;
      await out.truncate(start);
      await out.append(Uint8Array.of(ABSENT));
      found.absent += 1;
      lost += Number(!(error instanceof EndedAttachment));
      if (found.absent <= NAMED_ABSENT_MAX)
        supply.log?.(`warning: the export lacks the attachment ${toHex(next.name.id)}: ${error.message}`);
    }
  }
  return { attachments: found, lost };
}

/** Reads and verifies these attachments. `take` waits for the next bytes. Throws {@link ExportError}. */
export async function readAttachments(
  names: readonly ObjectName[],
  take: (length: number) => Promise<Uint8Array>,
  sink: AttachmentSink = discard,
): Promise<ExportedAttachments> {
  const found = { count: 0, bytes: 0, absent: 0 };
  async function* piecesOf(name: ObjectName): AsyncGenerator<Uint8Array> {
    const verifier = new ObjectVerifier(name);
    const { size } = name;
    for (let piece = 0; piece < pieceCount(size); piece += 1)
      yield* verifier.verify(piece, await take(pieceOffset(size, piece + 1) - pieceOffset(size, piece)));
    found.count += 1;
    found.bytes += size;
  }
  for (const name of names) {
    const [mark] = await take(1);
    try {
      if (mark === PRESENT) await sink(name, piecesOf(name));
      else if (mark === ABSENT) found.absent += 1;
      else throw new FalseBytesError();
    } catch (error) {
      if (!(error instanceof FalseBytesError)) throw error;
      throw new ExportError(
        `it has been changed: the attachment ${toHex(name.id)} does not match its digest`,
      );
    }
  }
  return found;
}

async function discard(_name: ObjectName, pieces: ByteParts): Promise<void> {
  for await (const _ of pieces);
}
