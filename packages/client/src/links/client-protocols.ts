import { FOLLOWING_PROTOCOL } from "../epochs/epoch-notice.ts";

/**
 * ALPN name of the client protocol. It keeps a client from talking to another server or to the replicas'
 * mesh.
 */
export const CLIENT_PROTOCOL = "destiny-client/1";
/** The client protocol with heartbeats and notices (`core/wire/clients/client-link`). Used if both ends offer it. */
const NOTICE_PROTOCOL = "destiny-client/2";
/** The client protocol that also has certified reads (`core/wire/clients/client-reads`). */
const READ_PROTOCOL = "destiny-client/3";
/** The client protocol that also has inquiries, and reports of the queue in its notices. */
const INQUIRY_PROTOCOL = "destiny-client/5";
/** The client protocol that also has signed hellos (`core/wire/clients/signed-hello`). */
export const SIGNING_PROTOCOL = "destiny-client/6";
/** The same messages. A client that offers this name asks at the gate, and repeats no request on a connection. */
export const ASKING_PROTOCOL = "destiny-client/7";
/** The protocols that have signed hellos, in order of preference. */
export const SIGNING_PROTOCOLS: readonly string[] = [ASKING_PROTOCOL, SIGNING_PROTOCOL];
/** The protocols that have inquiries, in order of preference. */
export const INQUIRY_PROTOCOLS: readonly string[] = [...SIGNING_PROTOCOLS, INQUIRY_PROTOCOL];
/** The protocols that have notices of the epoch, in order of preference. */
export const FOLLOWING_PROTOCOLS: readonly string[] = [...INQUIRY_PROTOCOLS, FOLLOWING_PROTOCOL];
/** The protocols that have certified reads. */
export const READ_PROTOCOLS: readonly unknown[] = [...FOLLOWING_PROTOCOLS, READ_PROTOCOL];
/** The protocols that have heartbeats and notices. */
export const NOTICE_PROTOCOLS: readonly unknown[] = [...READ_PROTOCOLS, NOTICE_PROTOCOL];
/** The ALPN protocols without epochs that clients and replicas offer, in order of preference. */
export const CLIENT_PROTOCOLS: readonly string[] = [READ_PROTOCOL, NOTICE_PROTOCOL, CLIENT_PROTOCOL];

/** Ends a sentence about a client that lacks the present handshake. */
export const OLD_LIBRARY = "library is too old: the oldest accepted version of Destiny is 0.9.0";
