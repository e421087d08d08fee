import type { ServiceDescription } from "@destiny/core/service/interface/service-description";

/** Whether a function of the service declares an attachment. */
export function takesAttachments({ functions }: ServiceDescription): boolean {
  return functions.some(({ sealed }) => sealed?.some(({ isAttachment }) => isAttachment));
}

/** What a gateway tells about the cluster's service: the body of `GET /call`. */
export interface ServiceFacts extends ServiceDescription {
  /**
   * `store` is the built-in key-value store, `functions` a service that `defineService` made, and `bytes` any
   * other service.
   */
  readonly kind: "store" | "functions" | "bytes";
  /** The gateway's public key in hexadecimal, which is the caller of every call through this gateway. */
  readonly caller: string;
}

/** Whether a function of the service takes a sealed value. */
export function takesSealedValues({ functions }: ServiceFacts): boolean {
  return functions.some(({ sealed = [] }) => sealed.some(({ isAttachment }) => !isAttachment));
}
