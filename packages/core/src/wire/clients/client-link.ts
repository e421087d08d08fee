import type { Digest, Micros, ReplicaId } from "../../kernel/ids.ts";
import { DecodeError, Reader } from "../reader.ts";
import { PROTOCOL_VERSION } from "../statement.ts";
import { Writer } from "../writer.ts";
import { type ClientId, readClient, writeClient } from "./client-id.ts";
import { INQUIRED_MAX } from "./client-protocol.ts";

/**
 * Kinds of frames between a client and a replica in addition to those of `client-protocol.ts`. They have the
 * same format, and are sent only if TLS has negotiated `destiny-client/2` or later. Clients and replicas that
 * know only `destiny-client/1` never receive them.
 */
const Kind = { Heartbeat: 8, Notice: 9 } as const;

/** An idle client sends this frame, and the replica echoes it. */
export const HEARTBEAT: Uint8Array = Uint8Array.of(PROTOCOL_VERSION, Kind.Heartbeat);

/** What a replica says about the requests that it has yet to propose. Nothing proves these figures. */
export interface QueueReport {
  /** The time until all of them are proposed, at the present rate. */
  readonly wait: Micros;
  /**
   * The size of a full batch while batches wait in the links' queues; otherwise 0. The client of another
   * coordinator takes any size above 0 as a report of full links or busy processors.
   */
  readonly batchBytes: number;
  /**
   * From the client's coordinator: whether its batches execute or its links are full. From another replica:
   * whether it is receiving that coordinator's backlog.
   */
  readonly isProgressing: boolean;
  /** Present while many clients wait for a credit. Without it, the notice is a standing credit. */
  readonly isContended?: true;
}

const NO_REPLICA = 0xffff;
const U32_MAX = 0xffff_ffff;

/**
 * A replica sends a notice before its welcome, and whenever the client uses an outdated timestamp. From
 * `destiny-client/5`, a notice has the optional members too, and also answers an inquiry or reports a long
 * queue.
 */
export interface Notice {
  readonly client: ClientId;
  /**
   * The latest timestamp of the client that has executed, nonces of its assignments included; 0 if there is
   * none.
   */
  readonly latest: number;
  /**
   * Whether the client may choose its coordinator by an assignment. False if one replica proposes all
   * batches.
   */
  readonly assigns: boolean;
  /** Present exactly if the link also carries inquiries. */
  readonly queue?: QueueReport;
  /** The coordinator to which the replica advises the client to move. */
  readonly moveTo?: ReplicaId;
  /** The requests of an inquiry that the replica does not hold, and that can still be ordered. */
  readonly lacks?: readonly Digest[];
  /**
   * The requests of an inquiry whose timestamps have passed, and which the replica answers or refuses only if
   * it gets them whole.
   */
  readonly passed?: readonly Digest[];
  /**
   * The answer to `uploadBytes`: 0 is the credit for the request. Otherwise the expected wait, which is 1 if it is
   * unknown.
   */
  readonly uploadWait?: Micros;
}

export function isHeartbeat(frame: Uint8Array): boolean {
  return frame.length === HEARTBEAT.length && HEARTBEAT.every((byte, i) => byte === frame[i]);
}

/** Encodes a notice. Without `queue`, it has none of the optional members. */
export function encodeNotice(notice: Notice): Uint8Array {
  const { client, latest, assigns, queue, moveTo = NO_REPLICA, lacks = [], passed = [] } = notice;
  const out = new Writer(128).u8(PROTOCOL_VERSION).u8(Kind.Notice);
  // The last byte is unused.
  writeClient(out, client).u48(latest).u8(Number(assigns)).u8(0);
  if (queue === undefined) return out.finish();
  out.u32(Math.min(Math.ceil(queue.wait), U32_MAX)).u32(Math.ceil(queue.batchBytes));
  out
    .u8(Number(queue.isProgressing))
    .u8(Number(queue.isContended === true))
    .u16(moveTo);
  out.u32(notice.uploadWait === undefined ? U32_MAX : Math.min(notice.uploadWait, U32_MAX - 1));
  return out.u32(lacks.length).digests(lacks).u32(passed.length).digests(passed).finish();
}

/** Decodes a notice. Returns null for any other message, and throws DecodeError for a malformed notice. */
export function decodeNotice(frame: Uint8Array): Notice | null {
  if (frame[0] !== PROTOCOL_VERSION || frame[1] !== Kind.Notice) return null;
  const input = new Reader(frame.subarray(2));
  const client = readClient(input);
  const latest = input.u48();
  const assigns = readFlag(input);
  if (input.u8() !== 0) throw new DecodeError("an unused byte that is not zero");
  const report = input.remaining > 0 && readReport(input);
  input.end();
  return { client, latest, assigns, ...report };
}

function readReport(input: Reader): Pick<Notice, "queue" | "moveTo" | "lacks" | "passed" | "uploadWait"> {
  const queue = {
    wait: input.u32(),
    batchBytes: input.u32(),
    isProgressing: readFlag(input),
    ...(readFlag(input) && { isContended: true as const }),
  };
  const moveTo = input.u16();
  const uploadWait = input.u32();
  const readDigests = (): Digest[] =>
    Array.from({ length: input.count(INQUIRED_MAX, 32) }, () => input.digest());
  return {
    queue,
    lacks: readDigests(),
    passed: readDigests(),
    ...(moveTo !== NO_REPLICA && { moveTo }),
    ...(uploadWait !== U32_MAX && { uploadWait }),
  };
}

function readFlag(input: Reader): boolean {
  const flag = input.u8();
  if (flag > 1) throw new DecodeError("neither yes nor no");
  return flag === 1;
}
