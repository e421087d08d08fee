// The least that a server on node:http does for the gateway's loads. Prints its port, and ends with its input.
import { createServer } from "node:http";

const value = Buffer.alloc(Number(process.argv[2]));
const server = createServer((request, response) => {
  if (request.method === "GET") response.end(value);
  else request.on("end", () => response.writeHead(204).end()).resume();
});
server.listen(0, "127.0.0.1", () => process.stdout.write(`${server.address().port}`));
process.stdin.on("end", () => process.exit()).resume();
