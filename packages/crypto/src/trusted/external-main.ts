// The entry point of an external signer with BLS support, which multi-signatures need.
import { runSigner } from "@destiny/signer/program/run-signer";
import { log } from "@destiny/signer/program/serve";
import { openBls } from "../bls/open.ts";
import { signerCryptographyOf } from "./cryptography.ts";

runSigner(process.argv.slice(2), signerCryptographyOf(openBls(log)));
