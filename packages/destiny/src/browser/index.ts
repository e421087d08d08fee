export type { Receipt, VerifiedReceipt } from "@destiny/client/proofs/receipt";
export type { ReceiptOutcome } from "@destiny/client/proofs/receipt-contents";
export type { Json } from "@destiny/core/service/canonical-json";
export { command, internal, query } from "@destiny/core/service/checked-function";
export {
  type Collection,
  type CollectionDeclaration,
  type CollectionIndex,
  type CollectionOf,
  type CollectionPage,
  collection,
  type IndexedCollection,
  type IndexedCollectionOf,
  type IndexKey,
  type IndexRange,
  type Range,
} from "@destiny/core/service/collection";
export { indexBuilding } from "@destiny/core/service/collections/errors";
export type {
  CommandContext,
  Context,
  NamedCaller,
  NamedCommandContext,
  QueryContext,
} from "@destiny/core/service/context";
export { type EventKind, event } from "@destiny/core/service/event-kinds";
export { type Refusal, type RefusalKind, refusal } from "@destiny/core/service/refusal";
export type { ServiceDescription } from "@destiny/core/service/service-description";
export type { StandardSchema } from "@destiny/core/service/standard-schema";
export type { Call, Proven } from "../call.ts";
export type { Connection } from "../connection.ts";
export { type Calls, defineService, revertTo, type Service } from "../define-service.ts";
export type { EmittedEvent } from "../emitted-event.ts";
export { DestinyError, type ErrorCode } from "../errors.ts";
export type { EventOptions } from "../events.ts";
export type { CursorQueries, LiveQueries, LiveQuery, LiveSnapshot } from "../live/types.ts";
export type { AnyProof, Proof } from "../proof.ts";
export type * from "../store/index.ts";
export type { CallOptions } from "../transport.ts";
export { type ClusterSource, type ConnectOptions, connect, verifyProof, verifyReceipt } from "./connect.ts";
export { serve } from "./serve.ts";
