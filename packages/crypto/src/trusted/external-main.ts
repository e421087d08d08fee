// The external signer's program with BLS, for multi-signatures.
import { runSigner } from "@destiny/signer/program/run-signer";
import { log } from "@destiny/signer/program/serve";
import { openBls } from "../bls/open.ts";
import { signerCryptographyOf } from "./cryptography.ts";

runSigner(process.argv.slice(2), signerCryptographyOf(openBls(log)));
