// The entry of dist/destiny-signer.mjs: the external signer for lists of signatures.
import { NODE_CRYPTOGRAPHY } from "./cryptography.ts";
import { runSigner } from "./program/run-signer.ts";

runSigner(process.argv.slice(2), NODE_CRYPTOGRAPHY);
