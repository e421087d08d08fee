import { findJsonLoss } from "@destiny/core/kernel/json-loss";
import { asError, unlessFailing } from "@destiny/core/kernel/thrown";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import {
  MESSAGE_SIZES,
  textOfMessageId,
  type WaitingMessage,
} from "@destiny/core/wire/clients/outgoing-messages";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { Webhook } from "standardwebhooks";
import { describeUnreachable } from "../sign-in/provider-fetch.ts";
import type { Receiver } from "./settings.ts";

/** These statuses concern the receiver as a whole, and not one message. */
const UNAVAILABLE: ReadonlySet<number> = new Set([429, 502, 503, 504]);
const NO_ANSWER = encodeUtf8("null");

/** How one request has ended. A cause has neither the address nor any content. */
export type Posted =
  | { readonly outcome: "delivered"; readonly answer: Uint8Array | undefined }
  | { readonly outcome: "refused" | "unavailable"; readonly cause: string };

/** A message with its addressee. */
export interface AddressedMessage extends WaitingMessage {
  readonly organisation: string;
  readonly channel: string;
}

/** Sends one signed request. Never rejects. */
export async function postMessage(
  receiver: Receiver,
  message: AddressedMessage,
  stop: AbortSignal,
): Promise<Posted> {
  const timeout = AbortSignal.timeout(receiver.timeoutMillis);
  try {
    const response = await fetch(receiver.url, {
      method: "POST",
      headers: headersOf(receiver, message),
      body: new Uint8Array(message.body),
      // A redirect would take the message to an address that the settings do not name.
      redirect: "manual",
      signal: AbortSignal.any([stop, timeout]),
    });
    if (response.ok && message.answerCommand !== undefined) return answerIn(await readWithin(response));
    response.body?.cancel().catch(() => undefined);
    if (response.ok) return { outcome: "delivered", answer: undefined };
    const outcome = UNAVAILABLE.has(response.status) ? "unavailable" : "refused";
    return { outcome, cause: `it has answered with the status ${response.status}` };
  } catch (error) {
    const cause = timeout.aborted
      ? `it has not answered within ${receiver.timeoutMillis / 1_000} s`
      : describeUnreachable(asError(error), undefined);
    return { outcome: "unavailable", cause };
  }
}

function headersOf({ secrets }: Receiver, message: AddressedMessage): Record<string, string> {
  const id = textOfMessageId(message.id);
  const now = new Date();
  return {
    "content-type": "application/json",
    "webhook-id": id,
    "webhook-timestamp": String(Math.floor(now.getTime() / 1_000)),
    "webhook-signature": secrets.map((secret) => new Webhook(secret).sign(id, now, message.body)).join(" "),
    "idempotency-key": id,
    "destiny-organisation": encodeURIComponent(message.organisation),
    "destiny-channel": message.channel,
    "destiny-number": String(message.number),
    "destiny-version": encodeURIComponent(message.version),
  };
}

/** The body, or null as soon as it is too long for an answer. */
async function readWithin({ body }: Response): Promise<Uint8Array | null> {
  const parts: Uint8Array[] = [];
  let length = 0;
  for await (const part of body ?? []) {
    length += part.length;
    if (length > MESSAGE_SIZES.answerBytesMax) return null;
    parts.push(part);
  }
  return Buffer.concat(parts);
}

/** The message stays until the service can read its answer, so that a mended receiver can still give one. */
function answerIn(body: Uint8Array | null): Posted {
  const refused = (flaw: string): Posted => ({ outcome: "refused", cause: `its answer ${flaw}` });
  if (body === null) return refused(`has more than ${MESSAGE_SIZES.answerBytesMax} bytes`);
  // The decoder drops a byte order mark.
  const text = unlessFailing(() => new TextDecoder("utf-8", { fatal: true }).decode(body));
  if (text === "") return { outcome: "delivered", answer: NO_ANSWER };
  if (text === undefined || unlessFailing(() => JSON.parse(text)) === undefined)
    return refused("is not JSON in UTF-8");
  const answer = encodeUtf8(text);
  if (unlessFailing(() => decodeJson(answer)) === undefined)
    return refused("is nested too deeply, or has a member __proto__ or half of a surrogate pair");
  if (findJsonLoss(text) === undefined) return { outcome: "delivered", answer };
  return refused("has a member twice, or a number that would be rounded");
}
