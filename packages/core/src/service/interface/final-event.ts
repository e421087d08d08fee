import { pooledBytes } from "../../wire/pooled-bytes.ts";
import type { ServiceEvent } from "./invocation.ts";

/** An event whose data nobody changes after `emit`, so that the replica need not copy the data. */
export class FinalEvent implements ServiceEvent {
  readonly type: string;
  readonly key: Uint8Array;
  readonly data: Uint8Array;

  constructor(type: string, key: Uint8Array, data: Uint8Array) {
    this.type = type;
    this.key = key;
    this.data = data;
  }
}

/** An event's data, copied if its service may change it. */
export function lastingDataOf(event: ServiceEvent): Uint8Array {
  const { data } = event;
  if (event instanceof FinalEvent) return data;
  const copy = pooledBytes(data.length);
  copy.set(data);
  return copy;
}
