import type { IncomingMessage } from "node:http";
import { HEADERS_MAX } from "@destiny/client/sealed/key-opener";
import { type SignInRequests, signedStep } from "@destiny/client/users/sign-in-messages";
import { fromHex } from "@destiny/core/wire/hex";
import { openEd25519 } from "@destiny/crypto/signatures/ed25519";
import { z } from "zod";
import { methodNotAllowedError } from "../http/answer.ts";
import { HttpError } from "../http/http-error.ts";
import { readBody } from "../http/read-body.ts";
import { signInRefused } from "./identity-provider.ts";

const BODY_BYTES_MAX = 32_768;
/** Holds a full batch of headers. */
const OPEN_BYTES_MAX = 393_216;
const BODY = z.object({
  key: z.string().regex(/^[0-9a-f]{64}$/),
  signature: z.string().regex(/^[0-9a-f]{128}$/),
  content: z.string(),
});
const CONTENTS: { readonly [Step in keyof SignInRequests]: z.ZodType<SignInRequests[Step]> } = {
  begin: z.object({ page: z.string().refine((text) => URL.canParse(text)), asksAgain: z.boolean() }),
  finish: z.object({ answer: z.string() }),
  renew: z.object({ session: z.string() }),
  end: z.object({ session: z.string() }),
  open: z.object({ session: z.string(), headers: z.array(z.string()).max(HEADERS_MAX) }),
};

/** A step's content, and the key that has signed it, in hexadecimal. */
export type SignedStep<Step extends keyof SignInRequests> = SignInRequests[Step] & { readonly key: string };

/** Reads a page's request and verifies its signature. Rejects with an {@link HttpError}. */
export async function readStep<Step extends keyof SignInRequests>(
  request: IncomingMessage,
  step: Step,
): Promise<SignedStep<Step>> {
  if (request.method !== "POST") throw methodNotAllowedError("POST");
  const body = await readBody(request, step === "open" ? OPEN_BYTES_MAX : BODY_BYTES_MAX, "A body");
  const { key, signature, content } = parse(BODY, Buffer.from(body).toString());
  const signed = {
    publicKey: fromHex(key),
    message: signedStep(step, content),
    signature: fromHex(signature),
  };
  if (!openEd25519().verify(signed))
    throw signInRefused("The request is not signed by the key that it names.");
  return { ...parse<SignInRequests[Step]>(CONTENTS[step], content), key };
}

function parse<Value>(schema: z.ZodType<Value>, text: string): Value {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    throw new HttpError(400, "bad-json", "The body must be a request of openSignIn from destiny/browser.");
  }
}
