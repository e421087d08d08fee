import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { type ClusterDescription, clusterDescriptionToJson } from "@destiny/client/cluster-description";

const MODULE = new URL("../../../packages/destiny/dist/browser.js", import.meta.url);

/** A web site of somebody who uses the cluster: a blank page, the module and the cluster's description. */
export async function serveSite(description: ClusterDescription): Promise<{ url: string; server: Server }> {
  const files: Record<string, readonly [type: string, body: string]> = {
    "/": ["text/html", "<!doctype html><title>site</title>"],
    "/destiny.js": ["text/javascript", readFileSync(MODULE, "utf8")],
    "/browser-age.js": ["text/javascript", readFileSync(new URL("browser-age.js", MODULE), "utf8")],
    "/client.json": ["application/json", JSON.stringify(clusterDescriptionToJson(description))],
  };
  const server = createServer((request, response) => {
    const [url = ""] = String(request.url).split("?");
    const [type, body] = files[url] ?? ["text/plain", ""];
    response.writeHead(files[url] === undefined ? 404 : 200, { "Content-Type": type }).end(body);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, server };
}
