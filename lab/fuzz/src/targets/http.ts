// What the gateway reads from a request of HTTP: its target, its headers, and bodies in JSON.
import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { isIP } from "node:net";
import { GrpcError } from "@destiny/gateway/etcd/errors";
import { requestsOf } from "@destiny/gateway/etcd/json/json-codec";
import { ObjectSplitter } from "@destiny/gateway/etcd/json/object-splitter";
import { messageType } from "@destiny/gateway/etcd/schema";
import { HttpError } from "@destiny/gateway/http/http-error";
import { jsonIn } from "@destiny/gateway/http/read-json";
import { flagOf, keyOf, pathOf, queryOf, wholeNumberOf } from "@destiny/gateway/http/target";
import { addressOf, TrustedProxies } from "@destiny/gateway/http/trusted-proxies";
import { entityTagOf, preconditionsOf } from "@destiny/gateway/store/entity-tags";
import { transactionOfJson } from "@destiny/gateway/store/transaction-schema";
import { chunksOf, ofJson, streamsOf, textual } from "../codecs.ts";
import type { Parser, Parsers } from "../parser.ts";
import { bytes } from "../samples.ts";

const proxies = new TrustedProxies(["10.0.0.0/8"]);

function readTarget(url: string): unknown {
  const request = { url } as IncomingMessage;
  const { limit, keysOnly } = queryOf(request, ["limit", "keysOnly"]);
  return [keyOf(pathOf(request), "/"), wholeNumberOf("limit", limit), flagOf("keysOnly", keysOnly)];
}

function readForwardedFor(header: string): string {
  const socket = { remoteAddress: "10.0.0.1" };
  const request = { socket, headers: { "x-forwarded-for": header } } as unknown as IncomingMessage;
  proxies.identify(request);
  const address = addressOf(request) ?? "";
  assert.notEqual(isIP(address), 0);
  return address;
}

/** A stream has the same objects, however it is cut. */
function splitObjects(input: Uint8Array): string[] {
  const objectsOf = (chunks: readonly Uint8Array[]): string[] => {
    const splitter = new ObjectSplitter();
    const texts = chunks.flatMap((chunk) => [...splitter.split(Buffer.from(chunk).toString("latin1"))]);
    return texts.map((text) => text.trimStart());
  };
  const objects = objectsOf(chunksOf(input));
  assert.deepEqual(objects, objectsOf([input.subarray(1)]));
  return objects;
}

function etcdJson(type: string, sample: object): Parser {
  return textual((body) => requestsOf(messageType(type), body, 4), [GrpcError], [JSON.stringify(sample)]);
}

const ETCD_TRANSACTION = JSON.parse(`{
  "compare": [{ "key": "YQ==", "target": "MOD", "mod_revision": "12345678901234567" }],
  "success": [{ "request_put": { "key": "YQ==", "value": [1, 2], "lease": 1e3 } }],
  "failure": [{ "request_range": { "key": "YQ==", "range_end": "Yg==", "sort_order": 1 } }]
}`);
const TRANSACTION = {
  compare: [{ key: "a", value: "b" }],
  success: [{ put: "a", valueBase64: "Yg==" }, { range: { prefix: "a", limit: 5 } }],
  failure: [{ get: "a" }, { deleteRange: { prefix: "a" } }],
};

/** The parsers of this target. */
export const PARSERS: Parsers = {
  target: textual(readTarget, [HttpError], ["/a%20b?limit=5&keysOnly=true"]),
  "If-Match": textual(
    (header) => preconditionsOf({ "if-match": header }),
    [HttpError],
    [`${entityTagOf(bytes(2))}, W/"a"`, "*"],
  ),
  "X-Forwarded-For": textual(readForwardedFor, [], ["[2001:db8::1]:80, 192.0.2.1:80, 10.0.0.2"]),
  body: {
    samples: [Buffer.from('{"a":[1.5,"é"]}')],
    errors: [HttpError],
    parse: (body) => jsonIn(body, "it"),
  },
  transaction: ofJson(transactionOfJson, [HttpError], [TRANSACTION]),
  "etcd's transaction": etcdJson("TxnRequest", ETCD_TRANSACTION),
  "etcd's watch": etcdJson(
    "WatchRequest",
    JSON.parse('{"create_request":{"key":"YQ==","filters":["NOPUT"]}}'),
  ),
  "stream of objects": {
    samples: streamsOf(Buffer.from('{"a":"\\"}"} {"b":{}}')),
    errors: [],
    parse: splitObjects,
  },
};
