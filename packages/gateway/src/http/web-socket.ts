import type { IncomingMessage } from "node:http";
import type { Duplex } from "node:stream";
import { RELAY_SOCKET } from "@destiny/core/wire/clients/relayed";
import type { WebSocket, WebSocketServer } from "ws";

/** Whether the request is the handshake of a relay's WebSocket. */
export function asksForWebSocket(request: IncomingMessage): boolean {
  // Node sets this member if the headers offer an upgrade, and resets it if the server declines.
  const { upgrade, method, url } = request as IncomingMessage & { upgrade?: boolean };
  if (upgrade !== true || method !== "GET" || url !== "/relay") return false;
  return request.headers.upgrade?.toLowerCase() === "websocket";
}

/** The bytes that follow this prefix in one of the subprotocols that a handshake offers. */
export function offeredBytes({ headers }: IncomingMessage, prefix: string): Buffer | undefined {
  const offers = headers["sec-websocket-protocol"]?.split(",").map((offer) => offer.trim());
  const offer = offers?.find((each) => each.startsWith(prefix));
  return offer === undefined ? undefined : Buffer.from(offer.slice(prefix.length), "hex");
}

let server: Promise<WebSocketServer> | undefined;

/** Gives the function that completes the request's handshake. Only a gateway with pages loads the library. */
export async function webSocketUpgrade(
  request: IncomingMessage,
  opened: (socket: WebSocket) => void,
): Promise<(socket: Duplex, head: Buffer) => void> {
  server ??= import("ws").then(
    (library) =>
      new library.WebSocketServer({
        noServer: true,
        clientTracking: false,
        // Browsers send no pings, and the answers to a client that does not read would pile up.
        autoPong: false,
        maxPayload: RELAY_SOCKET.messageBytesMax,
        handleProtocols: () => RELAY_SOCKET.protocol,
      }),
  );
  const loaded = await server;
  return (socket, head) => loaded.handleUpgrade(request, socket, head, opened);
}
