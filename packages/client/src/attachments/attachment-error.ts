/** An upload or a download has failed, and no other replica can help. */
export class AttachmentError extends Error {
  override readonly name = "AttachmentError";
  /** `absent`: erased, expired or never uploaded. `invalid`: the caller's content or reference is wrong. */
  readonly reason: "absent" | "forbidden" | "invalid" | "too-large" | "timeout" | "unsupported";

  constructor(reason: AttachmentError["reason"], message: string) {
    super(message);
    this.reason = reason;
  }
}
