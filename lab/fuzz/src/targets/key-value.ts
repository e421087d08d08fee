// The requests and results of the key-value store, also those for etcd's API.
import { decodeImportStep, encodeImportStep } from "@destiny/core/key-value/etcd/import-step";
import { decodeChanges } from "@destiny/core/key-value/etcd/past-changes";
import {
  decodeEtcdRequest,
  type EtcdRequest,
  encodeEtcdRequest,
} from "@destiny/core/key-value/etcd/requests";
import {
  decodeEtcdResult,
  encodeEtcdResult,
  type WholeChange,
  writeWhole,
} from "@destiny/core/key-value/etcd/results";
import * as plain from "@destiny/core/key-value/plain-operations";
import { decodeRequest, encodeRequest } from "@destiny/core/key-value/requests";
import { decodeChange, decodeResult, encodeChange, encodeResult } from "@destiny/core/key-value/results";
import { Writer } from "@destiny/core/wire/writer";
import { canonical, decoder, lenient } from "../codecs.ts";
import type { Parsers } from "../parser.ts";
import { bytes } from "../samples.ts";

const key = bytes(2);
const value = bytes(3);
const keys = { start: key, end: bytes(3) };
const stored = { value, revisions: { createRevision: 2, modRevision: 3, version: 1, lease: 0 } };
const entries = [{ key, ...stored }];
const selection = { prefix: "a", from: "ab", to: "az", limit: 5 };
const lease = { type: "lease", lease: 4, ttlMillis: 5_000, remainingMillis: 9, keys: [key] } as const;

const transaction: EtcdRequest = {
  type: "transaction",
  compare: [
    { keys, operator: "=", target: "value", operand: value },
    { keys, operator: "<", target: "lease", operand: 2n ** 60n },
  ],
  success: [
    { type: "range", keys, revision: 2, take: 5, withValues: true },
    { type: "put", key, value, lease: 4, withPrevious: true },
  ],
  failure: [
    { type: "delete", keys, withPrevious: true },
    { type: "transaction", compare: [], success: [], failure: [] },
  ],
};

function writeChanges(changes: readonly WholeChange[]): Uint8Array {
  const out = new Writer(128);
  for (const change of changes) writeWhole(out, change);
  return out.finish();
}

/** The parsers of this target. */
export const PARSERS: Parsers = {
  "plain operation": decoder(plain.decodePlain, [
    plain.encodePut("a", value),
    plain.encodeGet("a"),
    plain.encodeDelete("a"),
  ]),
  "result of a write": canonical(plain.decodeExisted, plain.encodeExisted, [true]),
  "result of a get": canonical(plain.decodeValue, plain.encodeValue, [plain.encodeValue(value)]),
  request: lenient(decodeRequest, encodeRequest, [
    {
      type: "transaction",
      withRevisions: true,
      compare: [{ key: "a", operator: "=", target: "value", operand: value }],
      success: [
        { type: "put", key: "a", value, lease: 0 },
        { type: "range", ...selection, after: "ac", reverse: true, keysOnly: false },
      ],
      failure: [
        { type: "get", key: "a" },
        { type: "deleteRange", ...selection },
      ],
    },
    { type: "grant", ttlMillis: 5_000 },
    { type: "keepAlive", lease: 4 },
  ]),
  result: lenient(decodeResult, encodeResult, [
    {
      type: "transaction",
      revision: 3,
      succeeded: true,
      results: [
        { type: "get", stored },
        { type: "range", entries, more: true },
        { type: "deleteRange", deleted: 2, more: false },
      ],
    },
    lease,
  ]),
  change: lenient(decodeChange, encodeChange, [{ revision: 3, stored }]),
  "etcd's request": lenient(decodeEtcdRequest, encodeEtcdRequest, [
    transaction,
    { type: "puts", puts: [{ key, value, lease: 0 }] },
    { type: "lease", request: { type: "grant", ttlMillis: 5_000 }, chosen: 2n ** 60n },
    { type: "leaseKeys", lease: 4, from: key },
    { type: "compact", revision: 2 },
  ]),
  "etcd's result": lenient(decodeEtcdResult, encodeEtcdResult, [
    {
      revision: 3,
      answer: {
        type: "transaction",
        succeeded: true,
        results: [{ type: "range", revision: 3, count: 1, entries, next: key }],
      },
    },
    { revision: 3, answer: { type: "lease", result: lease } },
    { revision: 3, answer: { type: "leases", leases: [4] } },
  ]),
  "page of changes": lenient(decodeChanges, writeChanges, [
    [{ key, stored, number: 2, revision: 3, before: stored, lacksValue: false }],
  ]),
  "step of an import": decoder(decodeImportStep, [
    encodeImportStep("begin", 1, encodeEtcdRequest(transaction)),
  ]),
};
