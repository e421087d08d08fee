import { connect, createServer, type Server, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Answer, type Call, type Route } from "@destiny/node/network/relay-protocol";
import { delayStream } from "./delay-line.ts";
import { LinkRate } from "./link-rate.ts";

const CONNECTIONS_MAX = 16_384;
const CALL_BYTES_MAX = 1_024;

/** The limited links that bytes cross from one member to another; null stands for a client. */
type LinksBetween = (from: number | null, to: number | null, mbit: number) => LinkRate[];

/**
 * A server that connects each caller to its target and delays and limits both directions. It dials only
 * targets for which `routeOf` has a route.
 */
export function createRelay(routeOf: (call: Call) => Promise<Route | null>): Server {
  const linksBetween = memberLinks();
  const server = createServer({ noDelay: true }, (caller) => {
    caller.on("error", () => undefined); // The event "close" follows.
    serve(caller, routeOf, linksBetween).catch(() => caller.destroy());
  });
  server.maxConnections = CONNECTIONS_MAX;
  return server;
}

function memberLinks(): LinksBetween {
  const uplinks: LinkRate[] = [];
  const downlinks: LinkRate[] = [];
  const linkOf = (links: LinkRate[], member: number | null, mbit: number): LinkRate[] => {
    if (member === null) return [];
    links[member] ??= new LinkRate(mbit);
    return [links[member]];
  };
  return (from, to, mbit) => [...linkOf(uplinks, from, mbit), ...linkOf(downlinks, to, mbit)];
}

async function serve(
  caller: Socket,
  routeOf: (call: Call) => Promise<Route | null>,
  linksBetween: LinksBetween,
): Promise<void> {
  const call = JSON.parse(await firstLine(caller)) as Call;
  const route = await routeOf(call);
  if (route === null) return void caller.end(Uint8Array.of(Answer.Direct));
  // The handshake of TCP takes one round trip.
  await sleep(route.there + route.back);
  const target = await dial(call);
  if (target === null) return void caller.end(Uint8Array.of(Answer.Refused));
  if (caller.destroyed) return void target.destroy();
  caller.write(Uint8Array.of(Answer.Connected));
  const { limit } = route;
  delayStream(caller, target, route.there, limit && linksBetween(limit.caller, limit.target, limit.mbit));
  delayStream(target, caller, route.back, limit && linksBetween(limit.target, limit.caller, limit.mbit));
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
