import type { GatewayBackend } from "./backend/backend.ts";
import { type ServiceFacts, takesAttachments, takesSealedValues } from "./backend/service-facts.ts";

const KEY_ROUTES_HELP = `  PUT    /kv/KEY    sets the value to the body, any bytes up to 262080     201 new, 204 replaced
  GET    /kv/KEY    the value, as of all commands answered before          200, or 404 if there is none
  DELETE /kv/KEY    removes it                                             204, or 404 if there was none
`;
const PROOF_ROUTE_HELP = `  GET    /proof/KEY the value after the last checkpoint, proven            200, or 503 if there is none yet
`;
const STATUS_ROUTES_HELP = `  GET    /status    how this process is, as JSON
  GET    /metrics   for Prometheus
  GET    /livez     whether the process runs                               200
  GET    /readyz    whether the process can serve                          200, or 503 with the reasons
`;
const RELAY_ROUTE_HELP = `  POST   /relay     for pages that verify answers themselves: import "destiny/browser"
`;
const ATTACHMENT_ROUTES_HELP = `  POST   /attachments            uploads the body, and gives its reference; a service with sealed
                                 attachments needs ?plain or ?seal=LABEL
  GET    /attachments/ID?size=N  downloads an attachment
`;
const SEALED_ROUTES_HELP = `  POST   /sealed/seal   {"name","entry","readers","content"} gives a sealed value for a call
  POST   /sealed/open   [{"name","entry","value"}] gives each value's content
  POST   /sealed/grant  {"name","entry","value","readers"} gives a grant for further readers
`;
const FURTHER_STORE_ROUTES_HELP = `  GET    /kv/KEY?revisions                   the value with its revisions, as JSON
  GET    /kv?prefix=&from=&to=&limit=&after= one page of a range; also &keysOnly and &reverse
  DELETE /kv?prefix=&from=&to=               removes a range
  POST   /txn                                {"compare":[...],"success":[...],"failure":[...]}
  GET    /watch?prefix=&after=               changes as server-sent events; or ?key=
  POST   /leases?ttlMillis=                  takes a lease; PUT /kv/KEY?lease=ID attaches a key
  POST   /leases/ID                          renews the lease; GET shows it, DELETE revokes it
  POST   /locks/NAME?lease=ID                waits for a lock; DELETE releases it

/kv/KEY gives an ETag, and obeys If-Match and If-None-Match: 412 if the condition fails.

`;
const ERRORS_HELP = `Answers carry Destiny-Seq, the command's place in the common order. An error is JSON: {"error":{"code":...,"message":...}}.
504 with the code "unknown-outcome" means that the command may have executed: only with an Idempotency-Key is a repeat safe.
`;
const REPLICA_HELP = `A read with ?consistency=local needs no quorum and may be stale; with &token=, a write's Destiny-Token, it sees that write.
You trust this one replica: it answers reads from its own state. destiny gateway and the client library verify answers.`;
const SIGN_IN_HELP = `The routes for data need the header Authorization: Bearer TOKEN, with an access token of the identity provider.
The caller is that token's user. Pages sign in with openSignIn from "destiny/browser".`;
const STANDALONE_HELP =
  "This gateway verifies every answer of the cluster, and all its reads are linearizable.";

/** The response text of `GET /` at a gateway that only relays. */
export const RELAY_ONLY_HELP: string = `Destiny: this is one replica's gateway. It only relays calls that clients have signed with their own keys.

${RELAY_ROUTE_HELP}${STATUS_ROUTES_HELP}
For calls in plain HTTP, run destiny gateway with your own key.
`;

type Traits = Pick<GatewayBackend, "isStandalone" | "token" | "tls" | "hasSignIn">;

/** The response text of `GET /`. */
export function helpText(service: ServiceFacts, { isStandalone, token, tls, hasSignIn }: Traits): string {
  const what = service.kind === "store" ? "a replicated key-value store" : formatServiceName(service);
  const others =
    sealedRoutesHelp(service, isStandalone) +
    (takesAttachments(service) ? ATTACHMENT_ROUTES_HELP : "") +
    STATUS_ROUTES_HELP +
    RELAY_ROUTE_HELP;
  const routes =
    service.kind === "store"
      ? storeRoutesHelp(isStandalone ? others : PROOF_ROUTE_HELP + others)
      : serviceRoutesHelp(service, others);
  const withoutToken = tls?.demandsCertificate
    ? "Every client with a trusted certificate may do all that the gateway may."
    : "The gateway asks nobody who they are: whoever reaches this port may do all that the gateway may.";
  const access =
    token === undefined ? withoutToken : "The routes for data need the header Authorization: Bearer TOKEN.";
  const caller = `The caller of every command sent here is the gateway's ${isStandalone ? "key" : "own key, not yours"}: ${service.caller}`;
  return `Destiny: ${what}. This is ${isStandalone ? "destiny" : "one replica's"} gateway. GET /openapi.json describes its routes for data.

${routes.replaceAll("http://ADDRESS", curlTarget({ token, tls }))}
${isStandalone ? STANDALONE_HELP : REPLICA_HELP}
${hasSignIn ? SIGN_IN_HELP : `${access}\n${caller}`}
`;
}

function curlTarget({ token, tls }: Pick<Traits, "token" | "tls">): string {
  return `${token ? "--oauth2-bearer TOKEN " : ""}${tls ? "https" : "http"}://ADDRESS`;
}

function formatServiceName({ name, version }: ServiceFacts): string {
  return version === "" ? "a replicated service" : `the replicated service ${name}, version ${version}`;
}

function sealedRoutesHelp(service: ServiceFacts, isStandalone = false): string {
  return isStandalone && takesSealedValues(service) ? SEALED_ROUTES_HELP : "";
}

function receiptsHelp(paths: string): string {
  return `With /receipts before ${paths}, the answer is a receipt for destiny verify.\n`;
}

function storeRoutesHelp(otherRoutes: string): string {
  return `${KEY_ROUTES_HELP}${otherRoutes}
${FURTHER_STORE_ROUTES_HELP}KEY is percent-encoded UTF-8 of up to 1024 bytes; it may contain slashes.
${receiptsHelp("/kv/KEY, /kv or /txn")}${ERRORS_HELP}
  curl -X PUT --data-binary hello http://ADDRESS/kv/greeting
  curl http://ADDRESS/kv/greeting
`;
}

function serviceRoutesHelp({ functions }: ServiceFacts, otherRoutes: string): string {
  const paths = functions.map(({ name }) => `/call/${encodeURIComponent(name)}`);
  const width = Math.max(0, ...paths.map(({ length }) => length));
  const calls = functions.map(({ kind }, index) => `  POST   ${paths[index]?.padEnd(width)}  a ${kind}\n`);
  const events = "  GET    /events    server-sent events, from the first; ?after=CURSOR, now or oldest\n";
  const usage = `The body of a call is its argument as JSON, or empty. The answer is the result as JSON, or 422 with the
service's own error. State the version of the service that you expect in the header Destiny-Version.
${receiptsHelp("/call/NAME")}`;
  return `${calls.join("")}  GET    /call      the name, the version and the calls, with their schemas
  GET    /subscribe/NAME?argument=JSON  a query's result and each new one, as server-sent events
${events}${otherRoutes}
${calls.length > 0 ? usage : ""}${ERRORS_HELP}${calls.length > 0 ? `\n  curl -d 'JSON' http://ADDRESS${paths[0]}\n` : ""}`;
}
