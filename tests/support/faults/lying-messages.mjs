// Loaded into all replicas of the bookings. Replica 0 changes the first digit of each amount that it sends to a
// client, and adds a byte to the file `lies` in its folder.
import { appendFileSync, readFileSync } from "node:fs";
import { TLSSocket } from "node:tls";

const AMOUNT = '{"amount":';
const folder = process.argv[process.argv.indexOf("--config") + 1];

if (folder?.endsWith("replica-0")) {
  const { listen } = JSON.parse(readFileSync(`${folder}/replica.json`, "utf8"));
  const { write } = TLSSocket.prototype;
  TLSSocket.prototype.write = function (chunk, ...rest) {
    const bytes = this.localPort === listen.client.port ? Buffer.from(chunk) : undefined;
    if (!bytes?.includes(AMOUNT)) return write.call(this, chunk, ...rest);
    bytes.write("9", bytes.indexOf(AMOUNT) + AMOUNT.length);
    appendFileSync(`${folder}/lies`, ".");
    return write.call(this, bytes, ...rest);
  };
}
