import type { Duplex } from "node:stream";
import { http } from "@destiny/system/network/http";
import { type Answer, jsonText } from "./answer.ts";
import type { GatewayErrorCode } from "./error-codes.ts";

/** Bytes that a request line and headers have at most. */
export const HEADER_BYTES_MAX = 16_384;
/** The same for a download, whose address may have a label with grants. */
export const DOWNLOAD_HEADER_BYTES_MAX = 32_768;
/** What a request above these limits is told. */
export const HEADER_ADVICE: string = `Headers and path have at most ${HEADER_BYTES_MAX} bytes, and ${DOWNLOAD_HEADER_BYTES_MAX} in a download. POST /attachments/ID takes a long reference as its body.`;

/** What a client without TLS is told at a port with TLS. */
export const TLS_ADVICE = "This port of the gateway demands TLS: use https:// in its address.";

/**
 * How long we go on reading from a client that we have refused. A connection that is closed with bytes unread
 * is reset, and the client loses the answer that explains it.
 */
const LINGER_MILLIS = 2_000;

/** An error response to input that cannot be handled as a request. */
type Refusal = readonly [status: string, code: GatewayErrorCode, message: string];

const NOT_HTTP: Refusal = ["400 Bad Request", "bad-request", "This is not HTTP/1.1."];

const REFUSALS_BY_ERROR_CODE: Readonly<Record<string, Refusal>> = {
  HPE_HEADER_OVERFLOW: ["431 Request Header Fields Too Large", "header-too-large", HEADER_ADVICE],
  HPE_INVALID_URL: [
    "400 Bad Request",
    "bad-path",
    "The path has bytes beyond ASCII: write them in percent-encoding, such as %C3%BC for \u00fc.",
  ],
  ERR_HTTP_REQUEST_TIMEOUT: ["408 Request Timeout", "timeout", "The request took too long to arrive."],
};

/** Answers bytes that are no HTTP, are too many or come too slowly, and ends the connection. */
export function refuseBytes(error: NodeJS.ErrnoException, socket: Duplex): void {
  refuse(socket, REFUSALS_BY_ERROR_CODE[error.code ?? ""] ?? NOT_HTTP);
}

/** Refuses a CONNECT request, because the gateway is not a proxy. */
export function refuseTunnel(socket: Duplex): void {
  refuse(socket, ["405 Method Not Allowed", "method", "This is no proxy: send the request itself."]);
}

/** Refuses a connection without TLS at a port with TLS. */
export function refusePlainHttp(socket: Duplex): void {
  refuse(socket, ["400 Bad Request", "bad-request", TLS_ADVICE]);
}

/** Refuses a connection that is above a limit, and names the limit. */
export function refuseSurplus(socket: Duplex, limit: string): void {
  refuse(socket, ["503 Service Unavailable", "busy", limit]);
}

/** Answers the handshake of a WebSocket with a route's error. */
export function refuseUpgrade(socket: Duplex, { status, body }: Answer): void {
  endWith(socket, `${status} ${http.STATUS_CODES[status]}`, Buffer.from(body).toString());
}

function refuse(socket: Duplex, [status, code, message]: Refusal): void {
  endWith(socket, status, jsonText({ error: { code, message } }));
}

function endWith(socket: Duplex, status: string, body: string): void {
  const length = Buffer.byteLength(body);
  const head = `HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: ${length}`;
  const late = setTimeout(() => socket.destroy(), LINGER_MILLIS);
  socket.on("close", () => clearTimeout(late)).on("error", () => socket.destroy());
  socket.end(`${head}\r\n\r\n${body}`);
  socket.resume();
}
