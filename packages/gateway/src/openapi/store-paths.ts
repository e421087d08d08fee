import { transactionJsonSchema } from "../store/transaction-schema.ts";
import {
  BOOLEAN_SCHEMA,
  COUNT_SCHEMA,
  dataOperation,
  errorResponse,
  jsonBody,
  objectOf,
  type Part,
  type PathsAndSchemas,
  parameter,
  READ_PARAMETERS,
  STRING_SCHEMA,
  schemaRef,
  streamOperation,
} from "./parts.ts";

const BYTES_CONTENT = { "application/octet-stream": {} };
const LEASE_FIELDS = { id: COUNT_SCHEMA, ttlMillis: COUNT_SCHEMA, remainingMillis: COUNT_SCHEMA };
const VALUE_FIELDS = { value: STRING_SCHEMA, valueBase64: { ...STRING_SCHEMA, contentEncoding: "base64" } };
const REVISION_FIELDS = {
  createRevision: COUNT_SCHEMA,
  modRevision: COUNT_SCHEMA,
  version: COUNT_SCHEMA,
  lease: COUNT_SCHEMA,
};
const RANGE_PAGE_FIELDS = {
  entries: { type: "array", items: schemaRef("Entry") },
  more: BOOLEAN_SCHEMA,
  next: { type: ["string", "null"] },
};
const ENTRY_OR_NULL = { oneOf: [schemaRef("Entry"), { type: "null" }] };

/** The routes of the key-value store. */
export function storePaths(): PathsAndSchemas {
  const paths = {
    "/kv/{key}": keyPath(),
    "/kv": rangePath(),
    "/txn": transactionPath(),
    "/watch": watchPath(),
    ...leasePaths(),
  };
  const change = {
    type: { enum: ["put", "delete"] },
    key: STRING_SCHEMA,
    revision: COUNT_SCHEMA,
    cursor: COUNT_SCHEMA,
  };
  const schemas = {
    Entry: objectOf({ key: STRING_SCHEMA, ...REVISION_FIELDS }, VALUE_FIELDS),
    Change: objectOf(change, { ...VALUE_FIELDS, ...REVISION_FIELDS }),
    Transaction: transactionJsonSchema(),
  };
  return { paths: { ...paths, "/locks/{name}": lockPath() }, schemas };
}

function keyPath(): Part {
  const tags = ["If-Match", "If-None-Match"].map((name) =>
    parameter("header", name, STRING_SCHEMA, "*, or entity tags."),
  );
  const absent = errorResponse("The key has no value.");
  const unmet = errorResponse("The condition does not hold.");
  const headers = { ETag: { description: "SHA-256 of the value.", schema: STRING_SCHEMA } };
  const entry = {
    "application/json": { schema: objectOf({ entry: ENTRY_OR_NULL, revision: COUNT_SCHEMA }) },
  };
  const got = {
    200: { description: "The value.", headers, content: { ...BYTES_CONTENT, ...entry } },
    304: { description: "The value is one that If-None-Match names." },
  };
  const revisions = parameter(
    "query",
    "revisions",
    BOOLEAN_SCHEMA,
    "Answer in JSON, with the key's revisions.",
  );
  const put = {
    201: { description: "The key is new.", headers },
    204: { description: "Replaced.", headers },
  };
  const lease = parameter(
    "query",
    "lease",
    COUNT_SCHEMA,
    "A lease of this gateway, with which the key ends.",
  );
  return {
    parameters: [parameter("path", "key", STRING_SCHEMA, "Up to 1,024 bytes of UTF-8."), ...tags],
    get: dataOperation(
      "get",
      "Read a value",
      { ...got, 404: absent, 412: unmet },
      { parameters: [revisions, ...READ_PARAMETERS] },
    ),
    put: dataOperation(
      "put",
      "Set a value",
      { ...put, 412: unmet },
      { parameters: [lease], requestBody: { content: BYTES_CONTENT } },
    ),
    delete: dataOperation("delete", "Remove a key", {
      204: { description: "Removed." },
      404: absent,
      412: unmet,
    }),
  };
}

function rangePath(): Part {
  const paging = [
    parameter("query", "after", STRING_SCHEMA, "The next of the previous page."),
    parameter("query", "reverse", BOOLEAN_SCHEMA, "In descending order."),
    parameter("query", "keysOnly", BOOLEAN_SCHEMA, "Without values."),
    ...READ_PARAMETERS,
  ];
  const page = jsonBody("One page.", objectOf({ ...RANGE_PAGE_FIELDS, revision: COUNT_SCHEMA }));
  const deleted = jsonBody(
    "How many keys are removed.",
    objectOf({ deleted: COUNT_SCHEMA, more: BOOLEAN_SCHEMA, revision: COUNT_SCHEMA }),
  );
  return {
    parameters: [
      parameter("query", "prefix", STRING_SCHEMA, "Keys that begin with this text."),
      parameter("query", "from", STRING_SCHEMA, "Keys from this key on."),
      parameter("query", "to", STRING_SCHEMA, "Keys before this key."),
      parameter("query", "limit", { ...COUNT_SCHEMA, minimum: 1 }, "So many keys at most."),
    ],
    get: dataOperation("range", "Read a range of keys", { 200: page }, { parameters: paging }),
    delete: dataOperation("deleteRange", "Remove a range of keys", { 200: deleted }),
  };
}

function transactionPath(): Part {
  const type = { enum: ["get", "range", "put", "delete", "deleteRange"] };
  const items = objectOf(
    { type },
    { entry: ENTRY_OR_NULL, ...RANGE_PAGE_FIELDS, existed: BOOLEAN_SCHEMA, deleted: COUNT_SCHEMA },
  );
  const result = objectOf({
    succeeded: BOOLEAN_SCHEMA,
    revision: COUNT_SCHEMA,
    results: { type: "array", items },
  });
  const responses = { 200: jsonBody("The results of the branch that has executed.", result) };
  const requestBody = {
    ...jsonBody(
      "The transaction. It takes the parameters only if it has no write.",
      schemaRef("Transaction"),
    ),
    required: true,
  };
  return {
    post: dataOperation("transaction", "Compare, then read and write at once", responses, {
      requestBody,
      parameters: READ_PARAMETERS,
    }),
  };
}

function watchPath(): Part {
  const parameters = [
    parameter("query", "key", STRING_SCHEMA, "Watch this key."),
    parameter("query", "prefix", STRING_SCHEMA, "Watch the keys that begin with this text."),
    parameter(
      "query",
      "after",
      STRING_SCHEMA,
      "A revision, a cursor, or oldest for the oldest change that is kept. Without it, from now on.",
    ),
  ];
  return { get: streamOperation("watch", "Changes of keys, in order", "Change", parameters) };
}

function leasePaths(): Part {
  const ttl = { ...parameter("query", "ttlMillis", COUNT_SCHEMA, "The time to live."), required: true };
  const lease = jsonBody(
    "The lease.",
    objectOf(LEASE_FIELDS, { keys: { type: "array", items: STRING_SCHEMA } }),
  );
  const ended = { 404: errorResponse("The lease has ended.") };
  const revoked = jsonBody(
    "How many keys are removed.",
    objectOf({ deleted: COUNT_SCHEMA, revision: COUNT_SCHEMA }),
  );
  return {
    "/leases": { post: dataOperation("grantLease", "Take a lease", { 201: lease }, { parameters: [ttl] }) },
    "/leases/{id}": {
      parameters: [parameter("path", "id", COUNT_SCHEMA, "The lease's id.")],
      get: dataOperation("timeToLive", "Show a lease and its keys", { 200: lease, ...ended }),
      post: dataOperation("keepAlive", "Renew a lease", { 200: lease, ...ended }),
      delete: dataOperation("revokeLease", "End a lease, and remove its keys", { 200: revoked, ...ended }),
    },
  };
}

function lockPath(): Part {
  const lease = {
    ...parameter("query", "lease", COUNT_SCHEMA, "The lease with which the lock ends."),
    required: true,
  };
  const held = jsonBody("The lock is held.", objectOf({ key: STRING_SCHEMA, token: COUNT_SCHEMA }));
  const waits = errorResponse("Another lease still holds the lock. Repeat the request to keep waiting.");
  return {
    parameters: [parameter("path", "name", STRING_SCHEMA, "The lock's name."), lease],
    post: dataOperation("lock", "Wait for a lock", { 200: held, 423: waits }),
    delete: dataOperation("unlock", "Release a lock, or stop waiting", { 204: { description: "Released." } }),
  };
}
