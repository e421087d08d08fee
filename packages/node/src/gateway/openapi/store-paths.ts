import type { ServiceFacts } from "../service-facts.ts";
import { transactionJsonSchema } from "../store/transaction-schema.ts";
import {
  type Described,
  FLAG,
  failure,
  jsonBody,
  objectOf,
  operation,
  type Part,
  parameter,
  schemaRef,
  streamOperation,
  TEXT,
  WHOLE,
} from "./parts.ts";

const ANY_BYTES = { "application/octet-stream": {} };
const LEASE = { id: WHOLE, ttlMillis: WHOLE, remainingMillis: WHOLE };
const VALUE = { value: TEXT, valueBase64: { ...TEXT, contentEncoding: "base64" } };
const REVISIONS = { createRevision: WHOLE, modRevision: WHOLE, version: WHOLE, lease: WHOLE };
const PAGE = {
  entries: { type: "array", items: schemaRef("Entry") },
  more: FLAG,
  next: { type: ["string", "null"] },
};
const ENTRY_OR_NULL = { oneOf: [schemaRef("Entry"), { type: "null" }] };

/** The routes of the key-value store. */
export function storePaths({ hasApplications }: ServiceFacts): Described {
  const key = { "/kv/{key}": keyPath(hasApplications) };
  if (!hasApplications) return { paths: key, schemas: {} };
  const paths = {
    ...key,
    "/kv": rangePath(),
    "/txn": transactionPath(),
    "/watch": watchPath(),
    ...leasePaths(),
  };
  const change = { type: { enum: ["put", "delete"] }, key: TEXT, revision: WHOLE, cursor: WHOLE };
  const schemas = {
    Entry: objectOf({ key: TEXT, ...REVISIONS }, VALUE),
    Change: objectOf(change, { ...VALUE, ...REVISIONS }),
    Transaction: transactionJsonSchema(),
  };
  return { paths: { ...paths, "/locks/{name}": lockPath() }, schemas };
}

function keyPath(hasApplications: boolean): Part {
  const ifNew = <T>(part: T): T | undefined => (hasApplications ? part : undefined);
  const tags = ["If-Match", "If-None-Match"].map((name) =>
    parameter("header", name, TEXT, "*, or entity tags."),
  );
  const [absent, unmet] = [failure("The key has no value."), ifNew(failure("The condition does not hold."))];
  const headers = ifNew({ ETag: { description: "SHA-256 of the value.", schema: TEXT } });
  const entry = ifNew({
    "application/json": { schema: objectOf({ entry: ENTRY_OR_NULL, revision: WHOLE }) },
  });
  const got = {
    200: { description: "The value.", headers, content: { ...ANY_BYTES, ...entry } },
    304: ifNew({ description: "The value is one that If-None-Match names." }),
  };
  const revisions = parameter("query", "revisions", FLAG, "Answer in JSON, with the key's revisions.");
  const put = {
    201: { description: "The key is new.", headers },
    204: { description: "Replaced.", headers },
  };
  const lease = parameter("query", "lease", WHOLE, "A lease of this gateway, with which the key ends.");
  return {
    parameters: [parameter("path", "key", TEXT, "Up to 1,024 bytes of UTF-8."), ...(ifNew(tags) ?? [])],
    get: operation(
      "get",
      "Read a value",
      { ...got, 404: absent, 412: unmet },
      { parameters: ifNew([revisions]) },
    ),
    put: operation(
      "put",
      "Set a value",
      { ...put, 412: unmet },
      { parameters: ifNew([lease]), requestBody: { content: ANY_BYTES } },
    ),
    delete: operation("delete", "Remove a key", {
      204: { description: "Removed." },
      404: absent,
      412: unmet,
    }),
  };
}

function rangePath(): Part {
  const paging = [
    parameter("query", "after", TEXT, "The next of the previous page."),
    parameter("query", "reverse", FLAG, "In descending order."),
    parameter("query", "keysOnly", FLAG, "Without values."),
  ];
  const page = jsonBody("One page.", objectOf({ ...PAGE, revision: WHOLE }));
  const deleted = jsonBody(
    "How many keys are removed.",
    objectOf({ deleted: WHOLE, more: FLAG, revision: WHOLE }),
  );
  return {
    parameters: [
      parameter("query", "prefix", TEXT, "Keys that begin with this text."),
      parameter("query", "from", TEXT, "Keys from this key on."),
      parameter("query", "to", TEXT, "Keys before this key."),
      parameter("query", "limit", { ...WHOLE, minimum: 1 }, "So many keys at most."),
    ],
    get: operation("range", "Read a range of keys", { 200: page }, { parameters: paging }),
    delete: operation("deleteRange", "Remove a range of keys", { 200: deleted }),
  };
}

function transactionPath(): Part {
  const type = { enum: ["get", "range", "put", "delete", "deleteRange"] };
  const items = objectOf({ type }, { entry: ENTRY_OR_NULL, ...PAGE, existed: FLAG, deleted: WHOLE });
  const result = objectOf({ succeeded: FLAG, revision: WHOLE, results: { type: "array", items } });
  const responses = { 200: jsonBody("The results of the branch that has executed.", result) };
  const requestBody = { ...jsonBody("The transaction.", schemaRef("Transaction")), required: true };
  return {
    post: operation("transaction", "Compare, then read and write at once", responses, { requestBody }),
  };
}

function watchPath(): Part {
  const parameters = [
    parameter("query", "key", TEXT, "Watch this key."),
    parameter("query", "prefix", TEXT, "Watch the keys that begin with this text."),
    parameter("query", "after", WHOLE, "A revision or a cursor. Without it, from now on."),
  ];
  return { get: streamOperation("watch", "Changes of keys, in order", "Change", parameters) };
}

function leasePaths(): Part {
  const ttl = { ...parameter("query", "ttlMillis", WHOLE, "The time to live."), required: true };
  const lease = jsonBody("The lease.", objectOf(LEASE, { keys: { type: "array", items: TEXT } }));
  const ended = { 404: failure("The lease has ended.") };
  const revoked = jsonBody("How many keys are removed.", objectOf({ deleted: WHOLE, revision: WHOLE }));
  return {
    "/leases": { post: operation("grantLease", "Take a lease", { 201: lease }, { parameters: [ttl] }) },
    "/leases/{id}": {
      parameters: [parameter("path", "id", WHOLE, "The lease's id.")],
      get: operation("timeToLive", "Show a lease and its keys", { 200: lease, ...ended }),
      post: operation("keepAlive", "Renew a lease", { 200: lease, ...ended }),
      delete: operation("revokeLease", "End a lease, and remove its keys", { 200: revoked, ...ended }),
    },
  };
}

function lockPath(): Part {
  const lease = {
    ...parameter("query", "lease", WHOLE, "The lease with which the lock ends."),
    required: true,
  };
  const held = jsonBody("The lock is held.", objectOf({ key: TEXT, token: WHOLE }));
  const waits = failure("Another lease still holds the lock. Repeat the request to keep waiting.");
  return {
    parameters: [parameter("path", "name", TEXT, "The lock's name."), lease],
    post: operation("lock", "Wait for a lock", { 200: held, 423: waits }),
    delete: operation("unlock", "Release a lock, or stop waiting", { 204: { description: "Released." } }),
  };
}
