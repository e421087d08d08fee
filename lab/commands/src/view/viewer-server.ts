import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { UsageError } from "@destiny/cli/output/failure";
import { namesThisMachine } from "@destiny/cli/up/guard";
import { http } from "@destiny/system/network/http";

const CONNECTIONS_MAX = 64;
const HEADERS = {
  "X-Content-Type-Options": "nosniff",
  "Cache-Control": "no-store",
  "Content-Security-Policy": "frame-ancestors 'none'",
};

/** A running server of the viewer's page. */
export interface ViewerServer {
  readonly url: string;
  close(): void;
}

/** Serves the page at `/`, on loopback only. Port 0 is any free port. */
export async function serveViewer(page: string, port: number): Promise<ViewerServer> {
  const body = Buffer.from(page);
  const server = http.createServer((request, response) => answer(request, response, body));
  server.maxConnections = CONNECTIONS_MAX;
  server.listen(port, "127.0.0.1");
  await once(server, "listening").catch(({ code }: NodeJS.ErrnoException) => {
    throw new UsageError(`port ${port} cannot be used (${code}): give another --port, or none`);
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}

function answer(request: IncomingMessage, response: ServerResponse, page: Buffer): void {
  const send = (status: number, body: string | Buffer, type = "text/plain"): void => {
    response.writeHead(status, { ...HEADERS, "Content-Type": `${type}; charset=utf-8` }).end(body);
  };
  const { method, url = "", headers, socket } = request;
  if (!namesThisMachine(headers.host ?? "", socket.localPort ?? 0)) {
    return send(421, "Name this machine by its address or as localhost.\n");
  }
  if (method !== "GET" && method !== "HEAD") return send(405, "This path takes GET.\n");
  if (url.split("?")[0] !== "/") return send(404, "The page is at /.\n");
  send(200, page, "text/html");
}
