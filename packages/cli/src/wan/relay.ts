import { connect, createServer, type Server, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Answer, type Call, type Route } from "@destiny/node/network/relay-protocol";
import { delayStream } from "./delay-line.ts";

const CONNECTIONS_MAX = 16_384;
const CALL_BYTES_MAX = 1_024;

/** A server that connects each caller to its target and delays both directions. It dials only targets for which `routeOf` has a route. */
export function createRelay(routeOf: (call: Call) => Promise<Route | null>): Server {
  const server = createServer({ noDelay: true }, (caller) => {
    caller.on("error", () => undefined); // The event "close" follows.
    serve(caller, routeOf).catch(() => caller.destroy());
  });
  server.maxConnections = CONNECTIONS_MAX;
  return server;
}

async function serve(caller: Socket, routeOf: (call: Call) => Promise<Route | null>): Promise<void> {
  const call = JSON.parse(await firstLine(caller)) as Call;
  const route = await routeOf(call);
  if (route === null) return void caller.end(Uint8Array.of(Answer.Direct));
  // The handshake of TCP takes one round trip.
  await sleep(route.there + route.back);
  const target = await dial(call);
  if (target === null) return void caller.end(Uint8Array.of(Answer.Refused));
  if (caller.destroyed) return void target.destroy();
  caller.write(Uint8Array.of(Answer.Connected));
  delayStream(caller, target, route.there);
  delayStream(target, caller, route.back);
}

/** Reads the caller's first line. The caller sends nothing more until it has the answer. */
function firstLine(caller: Socket): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = "";
    const take = (chunk: Buffer): void => {
      text += chunk.toString("latin1");
      if (text.length > CALL_BYTES_MAX) return void caller.destroy();
      if (!text.endsWith("\n")) return;
      caller.off("data", take);
      resolve(text);
    };
    caller.on("data", take).once("close", () => reject(new Error("the caller left")));
  });
}

function dial({ host, port }: Call): Promise<Socket | null> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, noDelay: true }, () => resolve(socket));
    socket.on("error", () => resolve(null));
  });
}
