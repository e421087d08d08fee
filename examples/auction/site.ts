// Serves the page. This server has no key and sees no bid: the page talks to the gateways, and verifies their answers.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const pathOf = (file: string) => fileURLToPath(new URL(`page/${file}`, import.meta.url));

/** Listens at once, because `destiny init` needs the site's address. `publish` adds the files. */
export async function openSite() {
  const files = new Map<string, readonly [type: string, body: string]>();
  const server = createServer(({ url = "" }, response) => {
    const [type, body] = files.get(url) ?? ["text/plain", "not found"];
    response.writeHead(files.has(url) ? 200 : 404, { "Content-Type": `${type}; charset=utf-8` }).end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async publish(clientJson: string, gateways: readonly string[]): Promise<void> {
      const script = await build({
        entryPoints: [pathOf("main.ts")],
        bundle: true,
        format: "esm",
        write: false,
      });
      files.set("/main.js", ["text/javascript", script.outputFiles.map(({ text }) => text).join("")]);
      files.set("/style.css", ["text/css", await readFile(pathOf("style.css"), "utf8")]);
      files.set("/client.json", ["application/json", await readFile(clientJson, "utf8")]);
      files.set("/gateways.json", ["application/json", JSON.stringify(gateways)]);
      files.set("/", ["text/html", await readFile(pathOf("index.html"), "utf8")]);
    },
    close: () => server.close().closeAllConnections(),
  };
}
