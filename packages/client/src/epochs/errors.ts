import type { EpochNotice } from "./epoch-notice.ts";

/**
 * A handover, the proof that an epoch has ended, is invalid or cannot be verified with the client's
 * description of the cluster.
 */
export class HandoverError extends Error {
  override readonly name = "HandoverError";
}

/** The machine does not know the protocol that a connection has offered. */
export class OldEngineError extends Error {
  override readonly name = "OldEngineError";

  constructor() {
    super("it runs a version of Destiny before 0.9.0, or the address is not its port for these connections");
  }
}

/** The machine at an address does not have the expected certificate. */
export class OtherCertificateError extends Error {
  override readonly name = "OtherCertificateError";

  constructor() {
    super("its certificate is not the one in the cluster's description");
  }
}

/** A machine reports a later epoch than the one for which the link was opened. */
export class LaterEpochError extends Error {
  override readonly name = "LaterEpochError";
  readonly notice: EpochNotice;

  constructor(notice: EpochNotice) {
    super(`it says that the cluster is in epoch ${notice.epoch}`);
    this.notice = notice;
  }
}
