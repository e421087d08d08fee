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
      parameter(
        "query",
        "plain",
        { type: "boolean" },
        "Leaves the bytes readable. A service with sealed attachments needs this or seal.",
      ),
    ],
    requestBody: { required: true, content: BYTES },
  },
);

const ID = parameter("path", "attachment", STRING_SCHEMA, "As in the reference.");
const FILE_NAME = parameter(
  "query",
  "filename",
  STRING_SCHEMA,
  "The name under which a browser saves the file.",
);
const READ_PARAMETERS = [
  ID,
  { ...parameter("query", "size", COUNT_SCHEMA, "As in the reference."), required: true },
  parameter("query", "type", STRING_SCHEMA, "The answer's Content-Type, if that can run no script."),
  parameter("query", "label", STRING_SCHEMA, "Opens a sealed attachment: the reference's label as JSON."),
  FILE_NAME,
  parameter("header", "If-Match", STRING_SCHEMA, "Demands one of these ETags."),
  parameter("header", "If-None-Match", STRING_SCHEMA, "Gives 304 for one of these ETags."),
];

const HEADERS = {
  ETag: { description: "Names the content, which never changes.", schema: STRING_SCHEMA },
  "Content-Length": { description: "A shorter body was cut.", schema: COUNT_SCHEMA },
};
const WHOLE = { description: "The verified bytes.", headers: HEADERS, content: BYTES };
const ABSENT = "The attachment was erased, or no command has taken it.";
const UNCHANGED = { description: "The attachment has an ETag of If-None-Match." };
const OTHER_TAG = "The attachment has no ETag of If-Match.";

const download = operation(
  "attachments.download",
  "Downloads an attachment",
  {
    200: WHOLE,
    206: {
      description: "The verified bytes of the range.",
      headers: {
        ...HEADERS,
        "Content-Range": { description: "As in bytes 0-9/100.", schema: STRING_SCHEMA },
      },
      content: BYTES,
    },
    304: UNCHANGED,
    404: errorResponse(ABSENT),
    412: errorResponse(OTHER_TAG),
    416: errorResponse("The range has no byte of the content."),
  },
  {
    parameters: [
      ...READ_PARAMETERS,
      parameter("header", "Range", STRING_SCHEMA, "One range of the content, as in bytes=1000-."),
      parameter("header", "If-Range", STRING_SCHEMA, "Range counts only if this is the ETag."),
    ],
  },
);

const head = operation(
  "attachments.head",
  "Gives the headers of a download",
  {
    200: { description: "The caller may download the attachment.", headers: HEADERS },
    304: UNCHANGED,
    404: { description: ABSENT },
    412: { description: OTHER_TAG },
  },
  { parameters: READ_PARAMETERS },
);

const downloadByBody = operation(
  "attachments.downloadByReference",
  "Downloads an attachment whose label is too long for an address",
  { 200: WHOLE, 404: errorResponse(ABSENT) },
  { parameters: [ID, FILE_NAME], requestBody: { ...jsonBody("The reference.", REFERENCE), required: true } },
);

/** The paths of a service that has attachments. */
export const ATTACHMENT_PATHS: Part = {
  "/attachments": { post: upload },
  "/attachments/{attachment}": { get: download, head, post: downloadByBody },
};
