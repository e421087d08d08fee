/** The ALPN name of the client protocol. It keeps a client from talking to another server or to the replicas' mesh. */
export const CLIENT_PROTOCOL = "destiny-client/7";

/** Ends a sentence about a client that lacks the present handshake. */
export const OLD_LIBRARY = "library is too old: the oldest accepted version of Destiny is 0.9.0";
