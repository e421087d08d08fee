// UTF-8, JSON, and the cursors and keys that clients hand back.
import assert from "node:assert/strict";
import { isUtf8 as isUtf8InNode } from "node:buffer";
import { BadCursorError } from "@destiny/client/client-errors";
import { cursorOf, numberOfCursor } from "@destiny/client/events/cursor";
import { parseIdempotencyKey } from "@destiny/client/idempotency-key";
import { findJsonLoss } from "@destiny/core/kernel/json-loss";
import * as keys from "@destiny/core/service/collections/index-key";
import * as pages from "@destiny/core/service/collections/page-cursor";
import { decodeJson, encodeJson } from "@destiny/core/service/values/canonical-json";
import { decodeUtf8, encodeUtf8, isUtf8, utf8Length } from "@destiny/core/wire/utf8";
import { canonical, jsonIn, lenient, textual } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { DIGEST } from "../samples.ts";

const CLUSTER = { cluster: DIGEST };
const JSON_TEXT = '{"b":[1,-0,2.5e-7,"é\\u00e9\\n",null,true],"a":{"10":{},"9":12345678901234567890}}';

/** Agrees with Node's decoder. */
function readUtf8(input: Uint8Array): string {
  assert.equal(isUtf8(input), isUtf8InNode(input));
  const text = decodeUtf8(input);
  assert.equal(text, Buffer.from(input).toString());
  assert.equal(utf8Length(text), input.length);
  return text;
}

function findLoss(text: string): unknown {
  const json = jsonIn(text);
  if (json === undefined) return null;
  return [findJsonLoss(text)];
}

function readPageCursor(cursor: string): unknown {
  const row = pages.rowInCursor(cursor);
  if (!keys.isRow(row, true)) return null;
  return keys.decodeIndexKey(row.slice(0, row.length - keys.keyInRow(row).length - 1));
}

const row = keys.rowOf(keys.encodeIndexKey(["a\0", -1.5, true, null]), "key");

/** The parsers of this target. */
export const PARSERS: Parsers = {
  "UTF-8": canonical(readUtf8, encodeUtf8, ["aé€😀", "a long text ".repeat(20)]),
  JSON: lenient(decodeJson, (value) => encodeJson(value), [Buffer.from(JSON_TEXT)]),
  "losses of JSON": textual(findLoss, [], [JSON_TEXT]),
  "event's cursor": textual(
    (text) => numberOfCursor(CLUSTER, text),
    [BadCursorError],
    [cursorOf(CLUSTER, 7)],
  ),
  "page's cursor": textual(readPageCursor, [], [pages.cursorOf("byName", {}, row)]),
  "idempotency key": textual(parseIdempotencyKey, [], ["order-1", '"order 1"']),
};
