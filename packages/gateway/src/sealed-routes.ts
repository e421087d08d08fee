// The routes by which a program without the library seals and opens at its own gateway (docs/privacy.md).
import type { IncomingMessage } from "node:http";
import { HEADERS_MAX } from "@destiny/client/sealed/key-opener";
import { SealedError } from "@destiny/client/sealed/sealed-error";
import { openValue, sealGrant, sealValue } from "@destiny/client/sealed/values";
import { PlainDataError } from "@destiny/core/service/values/canonical-json";
import { isSealed, mismatchOf, type SealedLabel } from "@destiny/core/service/values/declared/sealed-value";
import { toHex } from "@destiny/core/wire/hex";
import { z } from "zod";
import type { RouteContext } from "./backend/backend.ts";
import type { CallerSealing } from "./backend/gateway-sealing.ts";
import { type Answer, json, methodNotAllowedError } from "./http/answer.ts";
import { HttpError } from "./http/http-error.ts";
import { readBody } from "./http/read-body.ts";
import { jsonIn } from "./http/read-json.ts";
import { refuseQuery } from "./http/target.ts";

const BODY_BYTES_MAX = 1_048_576;
const purpose = { name: z.string(), entry: z.string() };
const readers = z.array(z.strictObject({ organisation: z.string(), role: z.string().optional() }));
const STORED = z.strictObject({ ...purpose, value: z.unknown(), writer: z.string().optional() });
const SEAL = z.strictObject({ ...purpose, readers, content: z.unknown().nonoptional("is missing") });
const OPEN = z.array(STORED.extend({ disclose: z.boolean().optional() })).max(HEADERS_MAX);
const GRANT = STORED.extend({ readers });

type Step = (body: unknown, caller: CallerSealing) => Promise<object>;

const STEPS = new Map<string, Step>(Object.entries({ seal, open, grant }));

/** `POST /sealed/STEP`. Rejects with an {@link HttpError}, a {@link SealedError} or the client's error. */
export async function sealedRoute(
  request: IncomingMessage,
  name: string,
  { backend, deadlineMillis }: RouteContext,
): Promise<Answer> {
  const step = STEPS.get(name);
  if (step === undefined)
    throw new HttpError(404, "no-such-path", "There are /sealed/seal, /sealed/open and /sealed/grant.");
  if (backend.sealing === undefined)
    throw new HttpError(
      501,
      "unsupported",
      "A replica neither seals nor opens: use your own destiny gateway.",
    );
  if (request.method !== "POST") throw methodNotAllowedError("POST");
  refuseQuery(request);
  const body = jsonIn(await readBody(request, BODY_BYTES_MAX, "A body"), "The body");
  return json(await step(body, await backend.sealing(deadlineMillis)));
}

function seal(body: unknown, caller: CallerSealing): Promise<object> {
  const { content, ...label } = parse(SEAL, body);
  return sealValue(content, labelOf(label, caller), caller.publicKeys).catch((error: unknown) => {
    throw error instanceof PlainDataError ? new HttpError(400, "bad-argument", error.message) : error;
  });
}

/** One bad value does not fail the others. */
function open(body: unknown, caller: CallerSealing): Promise<object> {
  const answers = parse(OPEN, body).map(async (item) => {
    try {
      const { content, fileKey } = await openStored(item, caller);
      return { status: "opened", content, ...(item.disclose && { fileKey: toHex(fileKey) }) };
    } catch (error) {
      if (!(error instanceof SealedError)) throw error;
      return { status: error.reason === "outdated" ? "unavailable" : error.reason, message: error.message };
    }
  });
  return Promise.all(answers);
}

async function grant(body: unknown, caller: CallerSealing): Promise<object> {
  const item = parse(GRANT, body);
  return sealGrant((await openStored(item, caller)).fileKey, labelOf(item, caller), caller.publicKeys);
}

/** The caller says where the value was stored, so that a copy from another entry or field opens nothing. */
function openStored({ value, name, entry, writer }: z.infer<typeof STORED>, { opener }: CallerSealing) {
  if (!isSealed(value) || value.name !== name) throw new SealedError("invalid", `this is no sealed ${name}`);
  const mismatch = mismatchOf(value, { entry, writer });
  if (mismatch !== undefined) throw new SealedError("invalid", mismatch);
  return openValue(value, opener);
}

function labelOf(given: Omit<z.infer<typeof SEAL>, "content">, { writer }: CallerSealing): SealedLabel {
  return { name: given.name, entry: given.entry, readers: given.readers, writer } as SealedLabel;
}

function parse<Value>(schema: z.ZodType<Value>, body: unknown): Value {
  const { data, error } = schema.safeParse(body);
  if (error === undefined) return data;
  const [issue] = error.issues;
  throw new HttpError(400, "bad-argument", `${issue?.path.join(".") || "The body"}: ${issue?.message}.`);
}
