export * from "../common-exports.ts";
export {
  type ClusterSource,
  type ConnectOptions,
  connect,
  verifyDisclosure,
  verifyProof,
  verifyReceipt,
} from "./connect.ts";
export { openIssuer, serve } from "./node-only.ts";
export { openSignIn, type SignInOptions } from "./sign-in/open-sign-in.ts";
export type { SignedInUser, SignIn, SignInSnapshot } from "./sign-in/types.ts";
