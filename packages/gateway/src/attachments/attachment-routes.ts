import type { IncomingMessage, ServerResponse } from "node:http";
import { pipeline } from "node:stream/promises";
import { AttachmentError } from "@destiny/client/attachments/attachment-error";
import { essenceOf, harmlessType, UNKNOWN_TYPE } from "@destiny/client/attachments/media-types";
import {
  type AttachmentAccess,
  checkReference,
  checkTaken,
  checkUpload,
  type Reference,
  uploadSource,
} from "@destiny/client/attachments/references";
import { attachmentsOf } from "@destiny/client/calls/client-attachments";
import { OperationFailedError } from "@destiny/client/calls/operation-result";
import { ATTACHMENT_LIMITS } from "@destiny/core/wire/attachments";
import { countSpentBuffers } from "@destiny/system/process/spent-buffers";
import type { RouteContext } from "../backend/backend.ts";
import { AddressQuotas } from "../http/address-quotas.ts";
import { type Answer, json, methodNotAllowedError } from "../http/answer.ts";
import { HttpError, httpErrorOfOutcome, RETRY_HEADERS, toSentence } from "../http/http-error.ts";
import { refuseEncoding } from "../http/read-body.ts";
import { readJsonBody } from "../http/read-json.ts";
import { destroyWhenStalled } from "../http/stall.ts";
import { badQuery, flagOf, queryOf, wholeNumberOf } from "../http/target.ts";
import { addressOf } from "../http/trusted-proxies.ts";
import { dispositionOf, selectionOf } from "./download-headers.ts";
import { servedContentOf } from "./served-content.ts";
import { allowSlowBody } from "./slow-bodies.ts";

/** The bytes of the transfers that one address may have under way. Uploads wait in temporary files. */
const UNDER_WAY_BYTES_MAX = 416 * 1_048_576;
/** A transfer counts as at least this much, which covers its buffers. */
const CHARGE_BYTES_MIN = 4 * 1_048_576;
const STALL_MILLIS = 30_000;
const NO_BYTES = { start: 0, end: 0 };

const RECEIVED = "This gateway has received the bytes that were sent, so its operator could read them.";

const underWay = new AddressQuotas(UNDER_WAY_BYTES_MAX);

/** If a browser showed the body in place of saving it, that would have no script and no origin. */
const INERT_HEADERS = {
  "Content-Security-Policy": "sandbox; default-src 'none'",
  "X-Accel-Buffering": "no",
};

const ERRORS: Readonly<Record<AttachmentError["reason"], (text: string) => HttpError>> = {
  absent: (text) => new HttpError(404, "no-such-attachment", text),
  forbidden: (text) => new HttpError(403, "forbidden", text),
  full: (text) => new HttpError(507, "quota-exceeded", text),
  invalid: (text) => new HttpError(400, "bad-argument", text),
  "too-large": (text) => new HttpError(413, "too-large", text),
  timeout: (text) => new HttpError(504, "transfer-failed", text),
  untaken: (text) => new HttpError(400, "bad-argument", `${text} ${RECEIVED} The replicas have not.`),
  unsupported: (text) => new HttpError(501, "unsupported", text),
};

/** `POST /attachments` uploads the body, and `/attachments/ID` downloads. `id` is empty for the former. */
export async function attachmentRoute(
  request: IncomingMessage,
  id: string,
  context: RouteContext,
): Promise<Answer> {
  const { client } = context.backend;
  const methods = id === "" ? ["POST"] : ["GET", "HEAD", "POST"];
  if (!methods.includes(request.method ?? "")) throw methodNotAllowedError(methods.join(", "));
  if (client === undefined) throw new HttpError(501, "unsupported", "This gateway has no attachments.");
  const access = {
    attachments: attachmentsOf(client),
    sealing: sealingOf(context),
    uploads: uploadsOf(context),
  };
  try {
    return await (id === "" ? upload(request, access) : download(request, id, access));
  } catch (error) {
    if (error instanceof AttachmentError) throw ERRORS[error.reason](toSentence(error.message));
    if (!(error instanceof OperationFailedError)) throw error;
    throw httpErrorOfOutcome({ ok: false, code: error.code, text: error.message });
  }
}

function uploadsOf({ backend }: RouteContext): NonNullable<AttachmentAccess["uploads"]> {
  return async (isFresh) => {
    if (isFresh) await backend.refreshService?.();
    return backend.service();
  };
}

/** Only a sealed attachment makes the gateway ask the cluster about its caller. */
function sealingOf({ backend, deadlineMillis }: RouteContext): AttachmentAccess["sealing"] {
  const ask = backend.sealing?.bind(backend, deadlineMillis);
  return (
    ask && {
      writer: async () => (await ask()).writer,
      publicKeys: async () => (await ask()).publicKeys,
      opener: { fileKeys: async (headers) => (await ask()).opener.fileKeys(headers) },
    }
  );
}

async function upload(request: IncomingMessage, access: AttachmentAccess): Promise<Answer> {
  const { "content-length": length, "content-type": stated = UNKNOWN_TYPE } = request.headers;
  // This is what curl states unless it is told otherwise.
  const type = essenceOf(stated) === "application/x-www-form-urlencoded" ? UNKNOWN_TYPE : stated;
  if (essenceOf(type) === "multipart/form-data")
    throw new HttpError(
      415,
      "encoded",
      "Send the file itself as the body, and no form: curl --data-binary @FILE.",
    );
  refuseEncoding(request);
  const query = queryOf(request, ["seal", "plain"]);
  const seal = objectIn("seal", query.seal);
  const plain = flagOf("plain", query.plain);
  const size = Number(length ?? ATTACHMENT_LIMITS.bytesMax);
  checkUpload(size, type);
  await checkTaken(access, { sealed: seal?.name, isPlain: plain, size: Number(length ?? 0), type });
  const { signal, end } = begin(request, size);
  allowSlowBody(request, 2 * size);
  try {
    const body = counted(request.iterator({ destroyOnReturn: false }));
    return json(
      await uploadSource(access, body, { type, seal, plain, signal, timeoutMillis: STALL_MILLIS }),
      {},
      201,
    );
  } catch (error) {
    throw request.socket.destroyed ? brokenOff() : error;
  } finally {
    end();
  }
}

async function download(
  request: IncomingMessage,
  attachment: string,
  access: AttachmentAccess,
): Promise<Answer> {
  const { reference, filename } = await wishOf(request, attachment);
  const disposition = dispositionOf(filename);
  const tag = `"${attachment}${reference.label === undefined ? "" : "-opened"}"`;
  const { signal, end } = begin(request, 0);
  try {
    const { size, read } = await servedContentOf(access, reference, { signal, timeoutMillis: STALL_MILLIS });
    const selection = selectionOf(request, tag, size);
    const parts = read(selection instanceof HttpError || request.method === "HEAD" ? NO_BYTES : selection);
    signal.addEventListener("abort", () => void parts.return(undefined).catch(() => undefined));
    // A refusal comes before the first bytes, and gets its own status. A later failure breaks the connection.
    const first = await parts.next();
    if (selection instanceof HttpError) throw selection;
    const { status, start } = selection;
    if (status === 304) {
      end();
      return { status, headers: { ETag: tag }, body: "" };
    }
    const headers = {
      ...INERT_HEADERS,
      "Accept-Ranges": "bytes",
      "Content-Disposition": disposition,
      "Content-Length": String(selection.end - start),
      ...(status === 206 && { "Content-Range": `bytes ${start}-${selection.end - 1}/${size}` }),
      "Content-Type": harmlessType(reference.type),
      ETag: tag,
    };
    const stream = (response: ServerResponse): void => void send(response, first.value, parts).finally(end);
    return { status, headers, body: "", stream };
  } catch (error) {
    end();
    throw error;
  }
}

/** A POST has the reference in its body, because a label with many grants is too long for an address. */
async function wishOf(
  request: IncomingMessage,
  attachment: string,
): Promise<{ reference: Reference; filename: string | undefined }> {
  if (request.method === "POST") {
    const { filename } = queryOf(request, ["filename"]);
    const reference = checkReference(await readJsonBody(request));
    if (reference.attachment === attachment) return { reference, filename };
    throw new HttpError(400, "bad-argument", "The reference in the body has another id than the path.");
  }
  const { type = UNKNOWN_TYPE, filename, ...query } = queryOf(request, ["size", "type", "label", "filename"]);
  const size = wholeNumberOf("size", query.size);
  const label = objectIn("label", query.label);
  if (size === undefined) throw badQuery("Give the size that the reference states, as in ?size=1234.");
  return { reference: checkReference({ attachment, size, type, label }), filename };
}

async function send(
  response: ServerResponse,
  first: Uint8Array | undefined,
  rest: AsyncIterable<Uint8Array>,
): Promise<void> {
  const stall = destroyWhenStalled(response, 2 * STALL_MILLIS);
  // A gateway ends its streams when it stops, and a part must not pass for the whole.
  const finish = response.end.bind(response);
  response.end = () => response.destroy();
  try {
    if (first !== undefined) response.write(first);
    await pipeline(counted(rest), response, { end: false });
    finish();
  } catch {
    response.destroy();
  } finally {
    clearInterval(stall);
  }
}

/** Counts a transfer against its address until `end`, or until its connection closes. Both abort the signal. */
function begin(request: IncomingMessage, bytes: number): { signal: AbortSignal; end(): void } {
  const { socket } = request;
  const address = addressOf(request);
  const charge = Math.max(bytes, CHARGE_BYTES_MIN);
  if (socket.destroyed) throw brokenOff();
  if (!underWay.hasRoom(address, charge)) {
    const message = `This address has reached its share of the gateway's limit of ${UNDER_WAY_BYTES_MAX} bytes of attachments under way.`;
    throw new HttpError(503, "busy", message, RETRY_HEADERS);
  }
  const ended = new AbortController();
  ended.signal.addEventListener("abort", underWay.take(address, charge));
  const end = (): void => {
    socket.off("close", end);
    ended.abort(brokenOff());
  };
  socket.once("close", end);
  return { signal: ended.signal, end };
}

async function* counted(parts: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const part of parts) {
    countSpentBuffers(part.length);
    yield part;
  }
}

function brokenOff(): HttpError {
  return new HttpError(400, "aborted", "The request broke off.");
}

/** The label in a parameter. The client checks its members. */
function objectIn(name: string, text: string | undefined): Reference["label"] {
  try {
    return text === undefined ? undefined : { ...JSON.parse(text) };
  } catch {
    throw badQuery(`The parameter ${name} must be JSON.`);
  }
}
