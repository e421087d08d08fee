import { DecodeError } from "@destiny/core/wire/reader";
import type { PageLine, PageSource } from "./epoch-follower.ts";
import { PAGE_BYTES_MAX, readEpochPage } from "./epoch-page.ts";

/** The headers of a request to a gateway, which may demand a bearer token. */
export function gatewayHeaders(token: string | undefined): Record<string, string> {
  return token === undefined ? {} : { Authorization: `Bearer ${token}` };
}

/** Returns the function that fetches pages of handovers from `GET /epochs` of a gateway. */
export function pagesOfGateway(gateway: string, token?: string, line?: PageLine): PageSource {
  const source: PageSource = async (after, signal) => {
    const url = `${gateway.replace(/\/+$/, "")}/epochs?after=${after}`;
    const response = await fetch(url, { signal, headers: gatewayHeaders(token) });
    const text = await readText(response, line);
    if (!response.ok) throw new Error(`${gateway} answers with status ${response.status}`);
    return readEpochPage(text);
  };
  return Object.assign(source, { line });
}

async function readText({ body }: Response, line: PageLine | undefined): Promise<string> {
  const reader = body?.getReader();
  const decoder = new TextDecoder();
  let text = "";
  for (let chunk = await reader?.read(); chunk?.value !== undefined; chunk = await reader?.read()) {
    line?.onBytes(decoder, chunk.value.length, true);
    text += decoder.decode(chunk.value, { stream: true });
    if (text.length <= PAGE_BYTES_MAX) continue;
    await reader?.cancel();
    throw new DecodeError("the answer is too long for a list of epochs");
  }
  line?.onBytes(decoder, 0, false);
  return text;
}
