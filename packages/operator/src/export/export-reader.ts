import type { ObjectName } from "@destiny/client/attachments/object";
import type { ClusterDescription } from "@destiny/client/cluster-description";
import { ROOT } from "@destiny/core/kernel/ids";
import { EpochState } from "@destiny/core/replica/state/members/epoch-state";
import { Membership } from "@destiny/core/replica/state/members/membership";
import { findPart } from "@destiny/core/replica/state/tree/tree-parts";
import type { Organisation } from "@destiny/core/replica/state/users/organisations";
import { PAGE_BYTES_LIMIT } from "@destiny/core/state-tree/node";
import { DecodeError, Reader, unlessMalformed } from "@destiny/core/wire/reader";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { decodeDescription } from "@destiny/node/genesis/description";
import { ByteQueue } from "@destiny/node/host/export/byte-queue";
import {
  type ExportFormat,
  FIRST_LINE_BYTES,
  FORMAT_NAME,
  formatOf,
} from "@destiny/node/host/export/first-line";
import {
  decodeHeader,
  ExportError,
  type ExportHeader,
  HEADER_BYTES_MAX,
} from "@destiny/node/host/export/format";
import { KEPT_BYTES_MAX } from "@destiny/runtime/upgrades/approval/kept-versions";
import {
  type AttachmentSink,
  type ExportedAttachments,
  readAttachments,
  sectionBytesOf,
} from "./exported-attachments.ts";
import { checkVersions, decodeVersions, hasUploads } from "./exported-versions.ts";
import { checkHeader, type ExportHead } from "./header-check.ts";
import { type NodeSink, TreeCheck, WrongDigestError } from "./tree-check.ts";

/** Reports progress: `done` bytes of the state, and then of the attachments, are verified, out of `total`. */
export type OnProgress = (done: number, total: number) => void;

/** How an export is read. */
export interface ReadOptions {
  /** The cluster that the export must be of. Without it, an export proves only that it is consistent. */
  readonly cluster?: ClusterDescription | undefined;
  /** Called when the header is verified. May throw to refuse the export. */
  readonly onHead?: ((head: ExportHead) => void) | undefined;
  readonly sink?: NodeSink | undefined;
  readonly attachmentSink?: AttachmentSink | undefined;
  /** For what a replica sends, which ends with the state: takes the attachments that must yet be added. */
  readonly onAttachmentsDue?: ((names: readonly ObjectName[]) => void) | undefined;
  /** Gets the issuing keys and the counts of revoked users, once the state is verified. */
  readonly onIssuers?: ((issuers: readonly Organisation[]) => void) | undefined;
  readonly onProgress?: OnProgress | undefined;
  /**
   * Whether to stop once the header and the state's members are read. Most of the tree then stays unread and
   * unverified.
   */
  readonly isPreview?: boolean | undefined;
}

/** The verified header of an export, and the number of bytes read. */
export interface ExportFacts extends ExportHead {
  /** The bytes that were read. */
  readonly bytes: number;
  readonly format: ExportFormat;
  /** Undefined if the state lists none, and in a preview. */
  readonly attachments?: ExportedAttachments | undefined;
}

/**
 * Reads and verifies an export as a stream. Throws {@link ExportError} with a clause about the export:
 * "it ends ...".
 */
export async function readExport(
  chunks: AsyncIterable<Uint8Array>,
  options: ReadOptions = {},
): Promise<ExportFacts> {
  const queue = new ByteQueue(chunks);
  try {
    const format = await readFirstLine(queue);
    const head = await checkHeader(await readHeader(queue), options.cluster);
    options.onHead?.(head);
    const tree = new TreeCheck(head.state, options.sink);
    await readTree(queue, tree, options);
    if (tree.hasSortedTree !== format.hasSortedTree)
      throw new ExportError("it has been changed: its first line does not fit the tree of its state");
    const final = withFinalDescription(head, tree);
    if (options.isPreview === true) return { ...final, format, bytes: queue.position };
    options.onIssuers?.(tree.issuers);
    const names = hasUploads(final) ? tree.attachments : tree.attachments.filter(({ isTaken }) => isTaken);
    const attachments = await readListed(queue, names, format, options);
    if (format.ending !== "tree") await readVersions(queue, final);
    if (await queue.fill(1))
      throw new ExportError(`it has been changed: it goes on after its end at byte ${queue.position}`);
    return { ...final, format, attachments, bytes: queue.position };
  } finally {
    await queue.close();
  }
}

async function readListed(
  queue: ByteQueue,
  names: readonly ObjectName[],
  { ending }: ExportFormat,
  { onAttachmentsDue, attachmentSink, onProgress }: ReadOptions,
): Promise<ExportedAttachments | undefined> {
  if (onAttachmentsDue !== undefined) return void onAttachmentsDue(names);
  if (names.length === 0 && ending !== "attachments") return undefined;
  if (names.length === 0 || ending !== "attachments")
    throw new ExportError("it has been changed: its first line does not fit the attachments of its state");
  const start = queue.position;
  const total = sectionBytesOf(names);
  const take = async (length: number): Promise<Uint8Array> => {
    await requireBytes(queue, length);
    onProgress?.(queue.position - start, total);
    return queue.take(length);
  };
  return await readAttachments(names, take, attachmentSink);
}

async function readFirstLine(queue: ByteQueue): Promise<ExportFormat> {
  await queue.fill(FIRST_LINE_BYTES);
  const line = Buffer.from(queue.take(Math.min(queue.length, FIRST_LINE_BYTES)));
  const format = formatOf(line);
  if (format !== undefined) return format;
  throw new ExportError(
    line.toString("latin1").startsWith(FORMAT_NAME)
      ? "it has a format that this version does not read: it has been changed, or needs a newer Destiny"
      : "it is no export of a cluster, or its first line has been changed",
  );
}

async function readVersions(queue: ByteQueue, { epochs }: ExportHead): Promise<void> {
  await requireBytes(queue, 4);
  const length = new Reader(queue.take(4)).u32();
  if (length > KEPT_BYTES_MAX) throw changedBytesError(queue.position - 4);
  await requireBytes(queue, length + 4);
  checkVersions(decodeVersions(queue.take(length + 4)), epochs);
}

async function readHeader(queue: ByteQueue): Promise<ExportHeader> {
  await requireBytes(queue, 4);
  const length = new Reader(queue.take(4)).u32();
  if (length <= HEADER_BYTES_MAX) await requireBytes(queue, length);
  const header = length <= HEADER_BYTES_MAX ? unlessMalformed(() => decodeHeader(queue.take(length))) : null;
  if (header === null) throw new ExportError("it has been changed: its header does not match its digest");
  return header;
}

async function readTree(queue: ByteQueue, tree: TreeCheck, options: ReadOptions): Promise<void> {
  const report = (): void => options.onProgress?.(tree.progress.done, tree.progress.total);
  while (!(options.isPreview === true ? tree.hasMembers : tree.isDone)) {
    const start = queue.position;
    if (queue.length < 4) await requireBytes(queue, 4);
    const length = new Reader(queue.take(4)).u32();
    if (length > PAGE_BYTES_LIMIT) throw changedBytesError(start);
    if (queue.length < length) {
      report();
      await requireBytes(queue, length);
    }
    addNode(tree, queue.take(length), start);
  }
  report();
}

function addNode(tree: TreeCheck, bytes: Uint8Array, position: number): void {
  try {
    tree.add(bytes);
  } catch (error) {
    if (error instanceof WrongDigestError) throw changedBytesError(position);
    if (!(error instanceof DecodeError)) throw error;
    throw new ExportError(
      `its state is none that this version can read: at byte ${position}, it has ${error.message}`,
    );
  }
}

async function requireBytes(queue: ByteQueue, length: number): Promise<void> {
  if (await queue.fill(length)) return;
  const end = queue.position + queue.length;
  throw new ExportError(`it is cut short, or a length in it has been changed: it ends at byte ${end}`);
}

function changedBytesError(position: number): ExportError {
  return new ExportError(`it has been changed: the part at byte ${position} does not match its digest`);
}

/**
 * Adjusts the head if the exported state is the final state of an epoch. The end of an epoch converts the
 * service's data, so that state belongs to the next epoch's description.
 */
function withFinalDescription(head: ExportHead, tree: TreeCheck): ExportHead {
  if (head.slot === head.genesis.start?.slot) return head;
  const members = new Membership({ self: ROOT, hash: digestOf, identities: null, push: () => undefined });
  const epoch = new EpochState({ hash: digestOf, members });
  if (unlessMalformed(() => epoch.load([...findPart(tree.members).values()])) === null)
    throw new ExportError("its state is none that this version can read");
  if (!epoch.hasEnded || epoch.pending === null) return head;
  const genesis = decodeDescription(epoch.pending.change.description);
  return { ...head, genesis, epochs: [...head.epochs, genesis] };
}
