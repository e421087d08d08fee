// Reads a request as etcd does. The library's reader alone rounds long numbers, and misreads base64 with line ends.
import { keepsItsValue } from "@destiny/core/kernel/json-loss";
import protobuf from "protobufjs";
import protojson from "protobufjs/ext/protojson.js";

type Fields = Record<string, unknown>;

/** The operand of a comparison for each number of its target. */
const OPERANDS = ["version", "createRevision", "modRevision", "value", "lease"];

/** The message in a JSON text. Throws an error that names the cause. */
export function readMessage(type: protobuf.Type, text: string): object {
  const json: unknown = JSON.parse(text) ?? {};
  const exact: unknown = /[:\s]-?[\d.]{16}/.test(text) ? JSON.parse(text, longNumberAsText) : json;
  return protojson.fromJson(type, knownFieldsOf(type, json, exact));
}

/** A reviver that keeps the digits of a number which a double may round. */
function longNumberAsText(_: string, value: unknown, { source = "" }: { source?: string } = {}): unknown {
  return typeof value === "number" && /^-?\d.{15}/.test(source) ? source : value;
}

/**
 * Drops unknown fields. The library's option for unknown fields would also drop a mistyped name of an enum's
 * value, and so change what a transaction compares. `exact` is `json` with long numbers as texts.
 */
function knownFieldsOf(type: protobuf.Type, json: unknown, exact: unknown): unknown {
  if (typeof json !== "object" || json === null) return json;
  if (Array.isArray(json)) return json.map((item, at) => knownFieldsOf(type, item, (exact as unknown[])[at]));
  const known: Fields = {};
  for (const field of type.fieldsArray) {
    // Of a field's two names, the one in camel case wins.
    const name = field.protoName in json ? field.protoName : field.jsonName;
    const value = fieldValueOf(field, (json as Fields)[name], (exact as Fields)[name]);
    if (value !== null) known[field.name] = value;
  }
  if (type.name === "Compare") dropOtherOperands(type, known);
  return known;
}

function fieldValueOf(field: protobuf.Field, json: unknown, exact: unknown): unknown {
  if (json === undefined || json === null) return null;
  if (field.resolvedType instanceof protobuf.Type) return knownFieldsOf(field.resolvedType, json, exact);
  if (field.long) return typeof exact === "object" ? exact : integerOf(field, `${exact}`.trim());
  if (field.bytes) return base64Of(field, json);
  // This replaces half of a surrogate pair.
  return typeof json === "string" ? Buffer.from(json).toString() : json;
}

function integerOf({ jsonName }: protobuf.Field, text: string): string | null {
  if (text === "null") return null;
  if (/^[+-]?\d+$/.test(text)) return text;
  if (/^[\d.eE+-]{1,40}$/.test(text) && keepsItsValue(text.replace(/^[+-]/, ""))) return `${Number(text)}`;
  throw new Error(`${jsonName} must be a whole number, without a point or an exponent`);
}

function base64Of({ jsonName }: protobuf.Field, json: unknown): string {
  if (Array.isArray(json) && json.every((byte) => byte === null || byte === (byte & 0xff)))
    return Buffer.from(json).toString("base64");
  const text = typeof json === "string" ? json.replaceAll(/[\r\n]/g, "") : undefined;
  if (text !== undefined && /^[\w+/-]*={0,2}$/.test(text)) return text;
  throw new Error(`${jsonName} must be in base64`);
}

/** Some clients send all operands of a comparison. */
function dropOtherOperands(type: protobuf.Type, compare: Fields): void {
  if (OPERANDS.filter((name) => name in compare).length < 2) return;
  const { target = 0 } = compare;
  const wanted = type.lookupEnum("Target").values[`${target}`] ?? target;
  for (const [number, name] of OPERANDS.entries()) if (number !== wanted) delete compare[name];
}
