// What `destiny` and `destiny/browser` both export.

export type { Receipt, VerifiedReceipt } from "@destiny/client/evidence/receipt";
export type { ReceiptOutcome } from "@destiny/client/evidence/receipt-contents";
export type { SigningKey } from "@destiny/client/keys/signing-key";
export type { Disclosure, VerifiedDisclosure } from "@destiny/client/sealed/disclosure";
export { type AttachmentOptions, attachment } from "@destiny/core/service/calling/attachment";
export type { Answered, Channel, Sending } from "@destiny/core/service/calling/channel-types";
export { command, internal, query } from "@destiny/core/service/calling/checked-function";
export type {
  CallingUser,
  CommandContext,
  Context,
  Erasure,
  FailureListing,
  FailureSettling,
  NamedCaller,
  NamedCommandContext,
  QueryContext,
  RisingId,
} from "@destiny/core/service/calling/context";
export { type EventKind, event } from "@destiny/core/service/calling/event-kinds";
export { type SealedSchema, sealed } from "@destiny/core/service/calling/sealed";
export {
  type SealedAttachment,
  type SealedAttachmentSchema,
  sealedAttachment,
} from "@destiny/core/service/calling/sealed-attachment";
export {
  type CollectionDeclaration,
  type CollectionOf,
  collection,
  type IndexDeclaration,
  type IndexedCollectionOf,
  type IndexedDeclaration,
  type SeveralKeysDeclaration,
} from "@destiny/core/service/collections/collection";
export { duplicateKey, indexBuilding } from "@destiny/core/service/collections/errors";
export type { AttachmentAccess } from "@destiny/core/service/defining/attachment-access";
export {
  type ContextOf,
  defineModel,
  type Model,
  type ServicePart,
  type StateOf,
} from "@destiny/core/service/defining/model";
export type {
  Collection,
  CollectionIndex,
  CollectionPage,
  IndexedCollection,
  IndexKey,
  IndexRange,
  KeyType,
  OrderedCollection,
  OrderedIndex,
  PageSpan,
  Range,
} from "@destiny/core/service/interface/collection-types";
export type { Failure, FailureOptions, FailurePage } from "@destiny/core/service/interface/failures";
export type { JobProgress } from "@destiny/core/service/interface/job-work";
export type { Occurrence, Recurrence } from "@destiny/core/service/interface/recurrence";
export type { ServiceDescription } from "@destiny/core/service/interface/service-description";
export type { Json } from "@destiny/core/service/values/canonical-json";
export type {
  ExpectedLabel,
  Sealed,
  SealedGrant,
  SealedLabel,
  SealedReader,
} from "@destiny/core/service/values/declared/sealed-value";
export { type Refusal, type RefusalKind, refusal } from "@destiny/core/service/values/refusal";
export type { StandardSchema } from "@destiny/core/service/values/standard-schema";
export type { Attachment } from "@destiny/core/wire/attachments";
export type { CallTiming } from "@destiny/core/wire/clients/reply-times";
export type {
  Download,
  DownloadOptions,
  SealedUploadOptions,
  TransferOptions,
  UploadOptions,
  UploadSource,
} from "./attachments/types.ts";
export type { Call, Proven, Timed } from "./call.ts";
export type { ConnectedUser } from "./connected-user.ts";
export type { Connection } from "./connection.ts";
export { type Calls, defineService, revertTo, type Service } from "./define-service.ts";
export type { EmittedEvent } from "./emitted-event.ts";
export { DestinyError, type ErrorCode } from "./errors.ts";
export type { EventOptions } from "./events.ts";
export type {
  CursorQueries,
  LiveList,
  LiveLists,
  LiveQueries,
  LiveQuery,
  LiveSnapshot,
  LoadedPages,
} from "./live/types.ts";
export type { AnyProof, Proof } from "./proof.ts";
export type { Opened, Sealing, SealOptions } from "./sealed/types.ts";
export type * from "./store/index.ts";
export type { CallOptions } from "./transport.ts";
