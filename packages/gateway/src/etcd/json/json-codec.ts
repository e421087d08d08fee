import type protobuf from "protobufjs";
import protojson from "protobufjs/ext/protojson.js";
import { etcdError, GrpcError, Status } from "../errors.ts";
import { GRPC_LIMITS } from "../limits.ts";
import { LongList } from "../long-response.ts";
import { ObjectSplitter } from "./object-splitter.ts";
import { readMessage } from "./read-message.ts";

/** An error about a request may quote a long value. */
const REASON_LENGTH_MAX = 200;

/** Decodes a body, which is a sequence of up to `countMax` JSON objects. Throws a {@link GrpcError}. */
export function requestsOf(type: protobuf.Type, body: string, countMax: number): unknown[] {
  const requests: unknown[] = [];
  try {
    for (const text of objectsOf(body)) {
      if (requests.length === countMax) throw new Error(`the body may have at most ${countMax} of them`);
      const message = readMessage(type, text);
      // Decoding gives nested messages their defaults, so a method gets the same request as over gRPC.
      const bytes = type.encode(message).finish();
      if (bytes.length > GRPC_LIMITS.messageBytesMax) throw etcdError("too large");
      requests.push(type.decode(bytes));
      // etcd does not read beyond the request of a unary call.
      if (countMax === 1) break;
    }
  } catch (error) {
    if (error instanceof GrpcError) throw error;
    const reason = (error as Error).message.slice(0, REASON_LENGTH_MAX);
    throw new GrpcError(Status.InvalidArgument, `the request is no valid ${type.name}: ${reason}`);
  }
  return requests;
}

/** The body of a unary call that has failed with a status of gRPC. Clients for etcd below 3.6 read `error`. */
export function errorBodyOf(code: number, message: string): string {
  return JSON.stringify({ error: message, code, message });
}

/**
 * A message as etcd writes it: bytes in base64, long integers as strings, and no fields with default values.
 */
export function jsonOf(type: protobuf.Type, message: object): string {
  return protojson.toJsonString(type, message);
}

/**
 * As {@link jsonOf}, for a message or a list of messages with a {@link LongList} in it. A piece has at most
 * one page.
 */
export async function* jsonPiecesOf(type: protobuf.Type, value: object): AsyncGenerator<string> {
  if (value instanceof LongList) yield* pagesOf(type, value);
  else if (!hasLongList(value)) yield jsonOf(type, value);
  else if (!Array.isArray(value)) yield* fieldsOf(type, value);
  else {
    for (const [index, item] of value.entries()) {
      yield index === 0 ? "[" : ",";
      yield* jsonPiecesOf(type, item);
    }
    yield "]";
  }
}

async function* pagesOf(type: protobuf.Type, list: LongList): AsyncGenerator<string> {
  let separator = "";
  yield "[";
  for await (const page of list.pages()) {
    yield page.length === 0 ? "" : separator + page.map((item) => jsonOf(type, item)).join();
    if (page.length > 0) separator = ",";
  }
  yield "]";
}

async function* fieldsOf(type: protobuf.Type, message: object): AsyncGenerator<string> {
  const values: Record<string, unknown> = { ...message };
  const long = type.fieldsArray.filter(({ name }) => hasLongList(values[name]));
  const short = jsonOf(type, { ...values, ...Object.fromEntries(long.map(({ name }) => [name, null])) });
  let before = short === "{}" ? "{" : `${short.slice(0, -1)},`;
  for (const { name, jsonName, resolvedType } of long) {
    yield `${before}"${jsonName}":`;
    yield* jsonPiecesOf(resolvedType as protobuf.Type, values[name] as object);
    before = ",";
  }
  yield "}";
}

function hasLongList(value: unknown): boolean {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return false;
  return value instanceof LongList || Object.values(value).some(hasLongList);
}

/** As in etcd, other text after an object ends the body. */
function* objectsOf(body: string): Generator<string> {
  const splitter = new ObjectSplitter();
  let isFirst = true;
  for (const text of splitter.split(body)) {
    if (!isFirst && !/^\s*\{/.test(text)) return;
    yield text;
    isFirst = false;
  }
  if (isFirst ? splitter.rest !== "" : splitter.rest.startsWith("{")) yield splitter.rest;
}
