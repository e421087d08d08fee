import { type ClientId, readClient, writeClient } from "./client-id.ts";
import { DecodeError, Reader } from "./reader.ts";
import { PROTOCOL_VERSION } from "./statement.ts";
import { Writer } from "./writer.ts";

/**
 * Kinds of frames between a client and a replica in addition to those of `client-protocol.ts`. They have the
 * same format, and are sent only if TLS has negotiated `destiny-client/2` or later. Clients and replicas that know
 * only `destiny-client/1` never receive them.
 */
const Kind = { Heartbeat: 8, Notice: 9 } as const;

/** An idle client sends this frame, and the replica echoes it. */
export const HEARTBEAT: Uint8Array = Uint8Array.of(PROTOCOL_VERSION, Kind.Heartbeat);

/** A replica sends a notice before its welcome, and whenever the client uses an outdated timestamp. */
export interface Notice {
  readonly client: ClientId;
  /** The latest timestamp of the client that has executed, nonces of its assignments included; 0 if there is none. */
  readonly latest: number;
  /**
   * Whether the client may choose its coordinator by an assignment. False if one replica proposes all
   * batches.
   */
  readonly assigns: boolean;
  /**
   * Whether the replica is close to overload, so that another nearby replica would serve the client better.
   */
  readonly crowded: boolean;
}

export function isHeartbeat(frame: Uint8Array): boolean {
  return frame.length === HEARTBEAT.length && HEARTBEAT.every((byte, i) => byte === frame[i]);
}

export function encodeNotice({ client, latest, assigns, crowded }: Notice): Uint8Array {
  const out = new Writer(64).u8(PROTOCOL_VERSION).u8(Kind.Notice);
  return writeClient(out, client)
    .u48(latest)
    .u8(assigns ? 1 : 0)
    .u8(crowded ? 1 : 0)
    .finish();
}

/** Decodes a notice. Returns null for any other message, and throws DecodeError for a malformed notice. */
export function decodeNotice(frame: Uint8Array): Notice | null {
  if (frame[0] !== PROTOCOL_VERSION || frame[1] !== Kind.Notice) return null;
  const input = new Reader(frame.subarray(2));
  const [client, latest] = [readClient(input), input.u48()];
  const [assigns, crowded] = [readFlag(input), readFlag(input)];
  input.end();
  return { client, latest, assigns, crowded };
}

function readFlag(input: Reader): boolean {
  const flag = input.u8();
  if (flag > 1) throw new DecodeError("neither yes nor no");
  return flag === 1;
}
