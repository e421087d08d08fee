export type { CertifyOptions, IssuerParts, UserChoice } from "@destiny/client/users/issuer";
export type { ClusterSource } from "./cluster.ts";
export * from "./common-exports.ts";
export { type ConnectOptions, connect, verifyDisclosure, verifyProof, verifyReceipt } from "./connect.ts";
export { openIssuer } from "./issuer/open-issuer.ts";
export type { IssuerOptions, OrganisationIssuer, ReplaceKeyOptions } from "./issuer/types.ts";
export { openSignIn } from "./page-only.ts";
export { type Servable, serve } from "./serve.ts";
