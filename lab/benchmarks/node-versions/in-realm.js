// The beginning of the service that runs the cases. This file is read as a text.
// biome-ignore-all lint/correctness/noUnusedVariables: the operands and the cases use these functions.

/** A number below 2 ** 32 that depends on all bits of both numbers. */
function scramble(at, salt) {
  const first = Math.imul(at ^ Math.imul(salt + 1, 0x9e3779b9), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 15), 0xc2b2ae35);
  return (second ^ (second >>> 16)) >>> 0;
}

const oneOf = (makers) => (at) => makers[at]();

const mixtureOf = (most, pieces) => (at) => {
  let text = "";
  for (let left = scramble(at, 0) % most; left >= 0; left -= 1)
    text += pieces[scramble(at, left + 1) % pieces.length];
  return text;
};

const runs = [];
const runOf = (length) => (at) =>
  (runs[at] ??= String.fromCodePoint(...Array.from({ length }, (_, next) => at * length + next)));

/** A number of any size, an everyday fraction, or a small integer. */
function doubleAt(at) {
  const bits = Uint32Array.of(scramble(at, 1), scramble(at, 2));
  const fraction = (bits[0] - 2 ** 31) / 2 ** (20 + (bits[1] % 14));
  return [new Float64Array(bits.buffer)[0], fraction, fraction, Math.round(fraction)][at % 4];
}

/** The bytes with one changed bit, without their end, or with one more byte. */
function damaged(given, index, kind) {
  const bytes = Buffer.from(given, "hex");
  const at = index % bytes.length;
  if (kind % 10 === 8) return bytes.subarray(0, at);
  if (kind % 10 === 9) return Buffer.concat([bytes, Buffer.of(index)]);
  bytes[at] ^= 1 << (kind & 7);
  return bytes;
}

/** Calls, reads or sets a member. Returns the result and what the use may have changed. */
function use(owner, name, ...args) {
  const member = owner[name];
  const changed = args.filter((each) => typeof each === "object");
  if (typeof member === "function") return [owner[name](...args), ...changed];
  return args.length === 0 ? member : [Reflect.set(Object(owner), name, args[0]), owner[name]];
}

const useOn = (self, name, ...args) => [use(self, name, ...args), typeof self === "object" && self];

/** As a service would, which goes on after an error. */
function attempt(run) {
  try {
    return run();
  } catch (error) {
    return error;
  }
}

const URL_PARTS = "href origin protocol username password host hostname port pathname search hash".split(" ");

function contentOf(value) {
  if (node.util.types.isNativeError(value)) return [value.name, value.message, value.stack, value.errors];
  if (value instanceof URL) return URL_PARTS.map((name) => value[name]).join(" ");
  if (value instanceof Date) return value.getTime();
  if (String(value[Symbol.toStringTag]).startsWith("Temporal.")) return value.toJSON();
  if (value instanceof RegExp) return [String(value), value.lastIndex];
  if (value instanceof ArrayBuffer) return Buffer.from(value).toString("hex");
  if (value instanceof DataView) return [value.byteOffset, value.byteLength, value.buffer];
  return Symbol.iterator in value && !Array.isArray(value) ? Array.from(value) : undefined;
}

/** All that a service can learn of a value, as a text. */
function show(value, depth = 0) {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "function") return `function ${value.name}/${value.length}`;
  if (Object(value) !== value) return Object.is(value, -0) ? "-0" : String(value);
  if (depth > 4) return "…";
  if (ArrayBuffer.isView(value) && "length" in value)
    return `<${Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString("hex")}>`;
  if (Array.isArray(value))
    return value.length > 500 ? JSON.stringify(value) : `[${value.map((each) => show(each, depth + 1))}]`;
  const content = attempt(() => contentOf(value));
  const members = Object.keys(value)
    .slice(0, 20)
    .map((key) => `${key}: ${show(value[key], depth + 1)}`);
  return `${content === undefined ? "" : show(content, depth + 1)}{${members}}`;
}

/** All combinations of the pools' members if there are at most `count`, and otherwise drawn ones. */
function operandsOf({ axes, count }, index) {
  let rest = index;
  let left = count;
  return axes.map((name, axis) => {
    const { size, make } = pools[name];
    if (size > left) return make(scramble(index, axis) % size);
    const at = rest % size;
    rest = Math.floor(rest / size);
    left = Math.floor(left / size);
    return make(at);
  });
}

function outcomeOf(probe, index) {
  try {
    return show(forms[probe.form](probe.name, ...operandsOf(probe, index)));
  } catch (error) {
    return `throws ${show(error)}`;
  }
}
