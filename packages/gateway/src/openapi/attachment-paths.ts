import {
  COUNT_SCHEMA,
  errorResponse,
  jsonBody,
  objectOf,
  operation,
  type Part,
  parameter,
  STRING_SCHEMA,
} from "./parts.ts";

const BYTES = { "*/*": { schema: { ...STRING_SCHEMA, format: "binary" } } };
const REFERENCE = objectOf(
  { attachment: STRING_SCHEMA, size: COUNT_SCHEMA, type: STRING_SCHEMA },
  { label: { type: "object" } },
);

const upload = operation(
  "attachments.upload",
  "Uploads the body as an attachment of its Content-Type",
  { 201: jsonBody("The reference, which a command of the same caller can take.", REFERENCE) },
  {
    parameters: [
      parameter("query", "seal", STRING_SCHEMA, "Seals the bytes: JSON with name, entry and readers."),
    ],
    requestBody: { required: true, content: BYTES },
  },
);

const download = operation(
  "attachments.download",
  "Downloads an attachment",
  {
    200: { description: "The verified bytes.", content: BYTES },
    404: errorResponse("The attachment was erased, or no command has taken it."),
  },
  {
    parameters: [
      parameter("path", "attachment", STRING_SCHEMA, "As in the reference."),
      { ...parameter("query", "size", COUNT_SCHEMA, "As in the reference."), required: true },
      parameter("query", "type", STRING_SCHEMA, "The answer's Content-Type, if that can run no script."),
      parameter("query", "label", STRING_SCHEMA, "Opens a sealed attachment: the reference's label as JSON."),
    ],
  },
);

/** The paths of a service that has attachments. */
export const ATTACHMENT_PATHS: Part = {
  "/attachments": { post: upload },
  "/attachments/{attachment}": { get: download },
};
