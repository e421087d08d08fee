import type { LogKey } from "./layout.ts";

/**
 * The disk has refused a write or a sync, or no longer answers. The replica must stop, because its log is not
 * durable.
 */
export class StoreFailure extends Error {
  override readonly name = "StoreFailure";
}

/** Stored data failed its integrity check. The damaged bytes are never returned. */
export class DamagedRecordError extends Error {
  override readonly name = "DamagedRecordError";
  /** Which log record is damaged, or null when it is part of a checkpoint. */
  readonly key: LogKey | null;

  constructor(message: string, key: LogKey | null) {
    super(message);
    this.key = key;
  }
}
