// Loaded into a signer's process with --import. Appends all that the signer reads from and writes to its host to `tap.log` in the working
// folder, before the bytes leave. A line has the connection, the direction and the bytes in base64.

import { appendFileSync } from "node:fs";
import { TLSSocket } from "node:tls";
import { passOn } from "../faults/pass-on.mjs";

const SIGNER_PORT = 7400;
const names = new WeakMap();

function record(socket, direction, bytes) {
  if (!names.has(socket) && socket.localPort === SIGNER_PORT)
    names.set(socket, `${process.pid}-${socket.remotePort}`);
  if (names.has(socket))
    appendFileSync("tap.log", `${names.get(socket)} ${direction} ${Buffer.from(bytes).toString("base64")}\n`);
}

const { emit, write } = TLSSocket.prototype;
TLSSocket.prototype.emit = function (event, ...rest) {
  if (event === "data") record(this, "in", rest[0]);
  return emit.call(this, event, ...rest);
};
TLSSocket.prototype.write = function (bytes, ...rest) {
  record(this, "out", bytes);
  return write.call(this, bytes, ...rest);
};
passOn(import.meta.url);
