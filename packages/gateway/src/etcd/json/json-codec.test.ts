import { expect, test } from "vitest";
import { messageType } from "../schema.ts";
import { jsonOf, requestsOf } from "./json-codec.ts";

function read(name: string, body: string, countMax = 1): unknown[] {
  const type = messageType(name);
  return requestsOf(type, body, countMax).map((request) => JSON.parse(jsonOf(type, request as object)));
}

test.each(["9007199254740993", "1234567890123456781", "9223372036854775807", "-9223372036854775808"])(
  "the number %s keeps its digits at any depth, and digits in a text stay as they are",
  (lease) => {
    const key = "12345678901234567890";
    const put = `{"note":"\\": ${key}\\\\","key":"${key}","lease": ${lease}}`;
    expect(read("TxnRequest", `{"success":[{"request_put":${put}}]}`)).toEqual([
      { success: [{ request_put: { key, lease } }] },
    ]);
  },
);

test.each([
  ['{"key":"YQ==\\n"}', { key: "YQ==" }],
  ['{"key":"YW\\r\\nJj"}', { key: "YWJj" }],
  ['{"key":[97,98],"range_end":[]}', { key: "YWI=" }],
  ['{"limit":" 13 ","revision":"null"}', { limit: "13" }],
  ['{"range_end":"AA==","rangeEnd":"Yg=="}', { range_end: "Yg==" }],
  ['{"limit":1}}', { limit: "1" }],
  ['{"limit":1}{"limit":2}', { limit: "1" }],
  ["null", {}],
])("%s is read as etcd reads it", (body, request) => {
  expect(read("RangeRequest", body)).toEqual([request]);
});

test("exact numbers with an exponent and base64 for URLs are read, although etcd refuses them", () => {
  expect(read("RangeRequest", '{"key":"-_8","limit":1e18,"revision":6.0}')).toEqual([
    { key: "+/8=", limit: "1000000000000000000", revision: "6" },
  ]);
});

test("a comparison with several operands takes that of its target", () => {
  expect(read("Compare", '{"target":"MOD","version":0,"mod_revision":7,"value":""}')).toEqual([
    { target: "MOD", mod_revision: "7" },
  ]);
});

test("a stream ignores other text after its requests, but not half of a request", () => {
  expect(read("LeaseRequest", '{"ID":1}\n{"ID":2};', 9)).toEqual([{ ID: "1" }, { ID: "2" }]);
  expect(() => read("LeaseRequest", '{"ID":1}{"ID":', 9)).toThrow("no valid LeaseRequest");
});

test.each([
  ['{"lease":9223372036854775808}', "out of range"],
  ['{"lease":1.234567890123456781e18}', "whole number"],
  ['{"lease":"1234567890123456781.0"}', "whole number"],
  ['{"value":"YQ==YQ=="}', "base64"],
  ['{"value":1234567890123456}', "base64"],
  ['{"value":[256]}', "base64"],
])("%s is refused, and not read as another value", (body, cause) => {
  expect(() => read("PutRequest", body)).toThrow(cause);
});
