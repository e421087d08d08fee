export { type Collection, type CollectionOf, collection, type Range } from "@destiny/core/service/collection";
export type { Call, Proven } from "../call.ts";
export type { Connection } from "../connection.ts";
export { type Calls, defineService, type Service } from "../define-service.ts";
export { DestinyError, type ErrorCode } from "../errors.ts";
export type { AnyProof, Proof } from "../proof.ts";
export type * from "../store/index.ts";
export type { CallOptions } from "../transport.ts";
export { type ClusterSource, type ConnectOptions, connect, verifyProof } from "./connect.ts";
