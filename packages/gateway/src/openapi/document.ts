import type { GatewayBackend } from "../backend/backend.ts";
import { type ServiceFacts, takesAttachments, takesSealedValues } from "../backend/service-facts.ts";
import { ATTACHMENT_PATHS } from "./attachment-paths.ts";
import { errorResponse, mapOperations, objectOf, type Part, parameter, STRING_SCHEMA } from "./parts.ts";
import { withReceiptPaths } from "./receipt-paths.ts";
import { SEALED_PATHS } from "./sealed-paths.ts";
import { servicePaths } from "./service-paths.ts";
import { storePaths } from "./store-paths.ts";

const IDEMPOTENCY_KEY = parameter(
  "header",
  "Idempotency-Key",
  { ...STRING_SCHEMA, minLength: 1, maxLength: 255 },
  "A unique text, such as a UUID. A repeat with the same key does not execute a command again, and gets the first answer with the header Idempotent-Replayed. Unless the gateway sets another time, a key lasts a day where there is room, and at least an hour.",
);
const KEY_RESPONSES = {
  409: errorResponse(
    "The first request with this Idempotency-Key may have executed, and its outcome is lost.",
  ),
  422: errorResponse("The Idempotency-Key was used for another request, or a limit would be exceeded."),
};
const TOKEN_RESPONSES = { 401: errorResponse("The bearer token is missing or wrong.") };

/** The routes by which a gateway offers its service, as OpenAPI 3.1. */
export function openApiDocument(
  service: ServiceFacts,
  {
    isStandalone,
    token,
    tls,
    hasSignIn = false,
  }: Pick<GatewayBackend, "isStandalone" | "token" | "tls" | "hasSignIn">,
): Part {
  const own = service.kind === "store" ? storePaths() : servicePaths(service);
  const { paths, schemas } = withReceiptPaths(own);
  const needsToken = token !== undefined || hasSignIn;
  const securitySchemes = {
    ...(needsToken && { bearer: { type: "http", scheme: "bearer" } }),
    ...(tls?.demandsCertificate && { certificate: { type: "mutualTLS" } }),
  };
  const schemes = Object.keys(securitySchemes);
  const demands = schemes.map((name) => (name === "bearer" ? "a bearer token" : "a client certificate"));
  const description = [
    isStandalone
      ? "A Destiny gateway that verifies every answer of the cluster. All its reads are linearizable."
      : "The HTTP gateway of one Destiny replica.",
    schemes.length === 0
      ? "The gateway asks nobody who they are."
      : `The gateway demands ${demands.join(" and ")}.`,
    hasSignIn
      ? "The token is an access token of the identity provider, and its user is the caller."
      : `The caller of every command sent here is the gateway's own key, ${service.caller}.`,
  ].join(" ");
  const items = Object.entries({ ...paths, ...(takesAttachments(service) && ATTACHMENT_PATHS) }).map(
    ([path, item]) => [
      path,
      mapOperations(item as Part, (operation, method) =>
        withHeaders(operation, method !== "get" && !/^\/(locks\/|attachments)/.test(path), needsToken),
      ),
    ],
  );
  return {
    openapi: "3.1.0",
    info: { title: service.name, version: service.version, description },
    // The server's URL is relative to the document, because a proxy may serve the gateway under a prefix.
    servers: [{ url: "." }],
    security: schemes.length === 0 ? [] : [Object.fromEntries(schemes.map((name) => [name, []]))],
    paths: { ...Object.fromEntries(items), ...(isStandalone && takesSealedValues(service) && SEALED_PATHS) },
    components: {
      ...(schemes.length > 0 && { securitySchemes }),
      schemas: {
        ...schemas,
        Error: objectOf({ error: objectOf({ code: STRING_SCHEMA, message: STRING_SCHEMA }) }),
      },
    },
  };
}

/** Adds `Idempotency-Key` and the errors of that header and of the token to an operation. */
function withHeaders(operation: Part, takesKey: boolean, needsToken: boolean): Part {
  const { parameters = [], responses } = operation as { parameters?: readonly Part[]; responses: Part };
  return {
    ...operation,
    ...(takesKey && { parameters: [...parameters, IDEMPOTENCY_KEY] }),
    responses: { ...(takesKey && KEY_RESPONSES), ...(needsToken && TOKEN_RESPONSES), ...responses },
  };
}
