import type { ServiceFacts } from "../backend/service-facts.ts";
import { objectOf, type Part, STRING_SCHEMA } from "./parts.ts";
import { servicePaths } from "./service-paths.ts";
import { storePaths } from "./store-paths.ts";

/** The routes by which a gateway offers its service, as OpenAPI 3.1. */
export function openApiDocument(service: ServiceFacts): Part {
  const { paths, schemas } = service.kind === "store" ? storePaths(service) : servicePaths(service);
  const description =
    "The HTTP gateway of one Destiny replica. The gateway asks nobody who they are. " +
    `The caller of every command sent here is the gateway's own key, ${service.caller}.`;
  return {
    openapi: "3.1.0",
    info: { title: service.name, version: service.version, description },
    // The server's URL is relative to the document, because a proxy may serve the gateway under a prefix.
    servers: [{ url: "." }],
    security: [],
    paths,
    components: {
      schemas: {
        ...schemas,
        Error: objectOf({ error: objectOf({ code: STRING_SCHEMA, message: STRING_SCHEMA }) }),
      },
    },
  };
}
