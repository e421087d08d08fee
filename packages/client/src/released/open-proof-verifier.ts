/**
 * @deprecated Import these names from `@destiny/client/proof-verifier`.
 * @public
 */
// biome-ignore lint/performance/noBarrelFile: programs written for version 0.1.0 import these names from here.
export { type OpenProofVerifier, openProofVerifier } from "../proof-verifier.ts";
