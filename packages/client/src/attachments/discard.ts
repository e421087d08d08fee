let closedPort: InstanceType<typeof MessageChannel>["port1"] | undefined;

/**
 * Frees the whole buffer of these bytes now. A buffer that has waited for the network is no longer young, and
 * V8 lets 64 MiB of such garbage pile up. Node 20 has no `ArrayBuffer.transfer`, so a closed port takes it.
 */
export function discard({ buffer }: Uint8Array): void {
  if (closedPort === undefined) {
    closedPort = new MessageChannel().port1;
    closedPort.close();
  }
  if (buffer.byteLength > 0) closedPort.postMessage(null, [buffer as ArrayBuffer]);
}
