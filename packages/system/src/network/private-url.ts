const LOOPBACK_NAME = /^(localhost|127(\.\d+){3}|\[::1\])$/;

/** Whether no other machine can read or change a request to this URL: it has TLS, or stays on this machine. */
export function isPrivateUrl({ protocol, hostname }: URL): boolean {
  return protocol === "https:" || (protocol === "http:" && LOOPBACK_NAME.test(hostname));
}
