import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { discard } from "@destiny/client/attachments/discard";
import { TRANSFER_BYTES_MAX, TRANSFER_PATH } from "@destiny/client/attachments/transfer-messages";
import { RELAY_SOCKET } from "@destiny/core/wire/clients/relayed";
import type { WebSocket } from "ws";
import { type Answer, BYTES_TYPE, methodNotAllowedError } from "./http/answer.ts";
import { readBody } from "./http/read-body.ts";
import { pathOf, refuseQuery, wholeNumberOf } from "./http/target.ts";
import { addressOf } from "./http/trusted-proxies.ts";
import { asksForWebSocket, offeredBytes, webSocketUpgrade } from "./http/web-socket.ts";
import type { ClientRelays, OpenRelay } from "./relay/client-relays.ts";
import { sendInPieces } from "./relay/send-in-pieces.ts";

const RELAY_PATH = "/relay";
/** Maximum body of one request to a relay, which is as much as a client may have in flight. */
const RELAYED_BYTES_MAX = 8 * 1_048_576;
const HELLO_BYTES_MAX = 256;

/** Whether {@link relayRoute} answers this path. */
export function isRelayPath(path: string): boolean {
  return path === RELAY_PATH || path.startsWith(`${RELAY_PATH}/`);
}

/** A WebSocket or a `POST` to `/relay` opens a relay; `POST /relay/NAME` sends through it. */
export async function relayRoute(request: IncomingMessage, relays: ClientRelays): Promise<Answer> {
  const path = pathOf(request);
  refuseQuery(request);
  if (asksForWebSocket(request)) {
    const hello = Uint8Array.from(offeredBytes(request, RELAY_SOCKET.helloPrefix) ?? []);
    const relay = relays.open(hello, addressOf(request));
    const upgrade = await webSocketUpgrade(request, (socket) => beginOn(socket, request.socket, relay));
    return { status: 101, headers: {}, body: "", upgrade };
  }
  if (request.method !== "POST") throw methodNotAllowedError("POST");
  if (path.startsWith(TRANSFER_PATH)) {
    const replica = wholeNumberOf("replica", path.slice(TRANSFER_PATH.length)) ?? 0;
    const sent = await readBody(request, TRANSFER_BYTES_MAX, "A request of a transfer");
    const body = await relays.transfers.pass(replica, sent, request.socket, addressOf(request));
    discard(sent);
    return { status: 200, headers: BYTES_TYPE, body };
  }
  if (path !== RELAY_PATH) {
    relays.send(path.slice(RELAY_PATH.length + 1), await readBody(request, RELAYED_BYTES_MAX));
    return { status: 204, headers: {}, body: "" };
  }
  const { name, begin } = relays.open(await readBody(request, HELLO_BYTES_MAX), addressOf(request));
  // `X-Accel-Buffering` stops nginx from buffering the stream, which would delay small replies.
  const headers = { ...BYTES_TYPE, "Destiny-Relay": name, "X-Accel-Buffering": "no" };
  return { status: 200, headers, body: "", stream: begin, hasOwnLimit: true };
}

function beginOn(socket: WebSocket, connection: Duplex, { name, begin }: OpenRelay): void {
  socket.on("error", () => socket.terminate()).send(name);
  const relay = begin({
    get writableLength() {
      return socket.bufferedAmount;
    },
    get writableEnded() {
      return socket.readyState !== socket.OPEN;
    },
    write: (frame) => sendInPieces(frame, socket, connection),
    end: () => socket.close(),
    destroy: () => socket.terminate(),
    once: (event, listener) => socket.once(event, listener),
  });
  socket.on("message", ({ buffer, byteOffset, length }: Buffer) => {
    if (relay?.receivePiece(new Uint8Array(buffer, byteOffset, length)) !== true) socket.terminate();
  });
}
