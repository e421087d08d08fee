/** Shorter bytes may lie in a pool or in a socket's chunk. */
const BYTES_MIN = 32_768;
/** The room for a message's header. */
const SLACK_BYTES_MAX = 512;

let closedPort: InstanceType<typeof MessageChannel>["port1"] | undefined;

/**
 * Frees the buffer of these bytes now, if they fill it. A buffer that has waited for the network is no longer
 * young, and V8 lets 64 MiB of such garbage pile up.
 */
export function discard({ buffer, length }: Uint8Array): void {
  if (length < BYTES_MIN || buffer.byteLength > length + SLACK_BYTES_MAX) return;
  // In a replica on Node 20, the guard of the service defines this member as undefined.
  if (typeof Object(buffer).transfer === "function") return void Object(buffer).transfer(0);
  // In Node 20, a closed port takes the buffer and drops it.
  if (closedPort === undefined) {
    closedPort = new MessageChannel().port1;
    closedPort.close();
  }
  closedPort.postMessage(null, [buffer as ArrayBuffer]);
}
