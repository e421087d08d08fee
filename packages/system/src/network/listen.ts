import type { Server } from "node:net";

/**
 * The wildcard host: a server that listens here accepts connections at all IPv4 and IPv6 addresses of the
 * machine.
 */
export const ANY_HOST = "::";
const ANY_IPV4 = "0.0.0.0";
/** The error codes with which a system without IPv6 refuses to listen on {@link ANY_HOST}. */
const NO_IPV6_CODES: readonly (string | undefined)[] = ["EAFNOSUPPORT", "EADDRNOTAVAIL", "EINVAL"];

/** Starts a server and returns its port. {@link ANY_HOST} falls back to IPv4 on a machine without IPv6. */
export async function listen(
  server: Server,
  { host, port }: { readonly host: string; readonly port: number },
): Promise<number> {
  try {
    return await listenAt(server, host, port);
  } catch (error) {
    if (host !== ANY_HOST || !NO_IPV6_CODES.includes((error as NodeJS.ErrnoException).code)) throw error;
    return listenAt(server, ANY_IPV4, port);
  }
}

function listenAt(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ host, port }, () => {
      server.off("error", reject);
      const address = server.address();
      resolve(address !== null && typeof address === "object" ? address.port : port);
    });
  });
}
