import type { Reader } from "../wire/reader.ts";
import type { Writer } from "../wire/writer.ts";

/**
 * A lease's id as etcd's clients know it: any signed integer of 64 bits. It is a number if the store could
 * have assigned it.
 */
export type EtcdLeaseId = number | bigint;

/**
 * If a client has chosen a lease's id, the store's own id of that lease is a serial number plus this number.
 */
export const CHOSEN_BASE: number = 2 ** 47;

export const CHOSEN_ID_BYTES = 8;

export function etcdLeaseIdOf(id: bigint): EtcdLeaseId {
  return id >= 0 && id < CHOSEN_BASE ? Number(id) : id;
}

export function writeChosenId(out: Writer, id: EtcdLeaseId): Writer {
  const bits = BigInt.asUintN(64, BigInt(id));
  return out.u32(Number(bits >> 32n)).u32(Number(BigInt.asUintN(32, bits)));
}

export function readChosenId(input: Reader): EtcdLeaseId {
  return etcdLeaseIdOf(BigInt.asIntN(64, (BigInt(input.u32()) << 32n) | BigInt(input.u32())));
}
