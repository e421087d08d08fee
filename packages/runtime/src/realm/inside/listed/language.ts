// The globals and members of JavaScript that a service has: those of Node 26, without WebAssembly, shared memory and
// Intl. The lists have those that V8 provides, and `portable/` adds the others.

import { ITERATOR_PROTOTYPE } from "../../../determinism/built-ins/list-built-ins.ts";
import { hasNode26 } from "../../../determinism/portable/language-level.ts";
import { intlObject } from "./intl.ts";

const GLOBALS = `Object Function Array Number parseFloat parseInt Infinity NaN undefined Boolean String Symbol
  Date Promise RegExp Error AggregateError EvalError RangeError ReferenceError SyntaxError TypeError URIError
  JSON Math ArrayBuffer Uint8Array Int8Array Uint16Array Int16Array Uint32Array Int32Array Float32Array
  Float64Array Uint8ClampedArray BigUint64Array BigInt64Array DataView Map BigInt Set WeakMap WeakSet Proxy
  Reflect decodeURI decodeURIComponent encodeURI encodeURIComponent escape unescape eval isFinite isNaN`;
/** The realm has its own versions of these globals. */
const REPLACED = `globalThis Intl WeakRef FinalizationRegistry console process crypto performance fetch
  structuredClone setTimeout setInterval setImmediate clearTimeout clearInterval clearImmediate`;
const COMMON_MEMBERS = "length name prototype constructor message BYTES_PER_ELEMENT";
const MEMBERS: Readonly<Record<string, string>> = {
  Object: `assign getOwnPropertyDescriptor getOwnPropertyDescriptors getOwnPropertyNames getOwnPropertySymbols
    hasOwn is preventExtensions seal create defineProperties defineProperty freeze getPrototypeOf
    setPrototypeOf isExtensible isFrozen isSealed keys entries fromEntries values`,
  "Object.prototype": `__defineGetter__ __defineSetter__ hasOwnProperty __lookupGetter__ __lookupSetter__
    isPrototypeOf propertyIsEnumerable toString valueOf __proto__ toLocaleString`,
  "Function.prototype": "arguments caller apply bind call toString",
  Array: "isArray from of",
  "Array.prototype": `at concat copyWithin fill find findIndex findLast findLastIndex lastIndexOf pop push
    reverse shift unshift slice sort splice includes indexOf join keys entries values forEach filter flat
    flatMap map every some reduce reduceRight toLocaleString toString toReversed toSorted toSpliced with`,
  Number: `isFinite isInteger isNaN isSafeInteger parseFloat parseInt MAX_VALUE MIN_VALUE NaN
    NEGATIVE_INFINITY POSITIVE_INFINITY MAX_SAFE_INTEGER MIN_SAFE_INTEGER EPSILON`,
  "Number.prototype": "toExponential toFixed toPrecision toString valueOf toLocaleString",
  "Boolean.prototype": "toString valueOf",
  String: "fromCharCode fromCodePoint raw",
  "String.prototype": `anchor at big blink bold charAt charCodeAt codePointAt concat endsWith fontcolor
    fontsize fixed includes indexOf isWellFormed italics lastIndexOf link localeCompare match matchAll
    normalize padEnd padStart repeat replace replaceAll search slice small split strike sub substr substring
    sup startsWith toString toWellFormed trim trimStart trimLeft trimEnd trimRight toLocaleLowerCase
    toLocaleUpperCase toLowerCase toUpperCase valueOf`,
  Symbol: `for keyFor asyncIterator hasInstance isConcatSpreadable iterator match matchAll replace search
    species split toPrimitive toStringTag unscopables dispose asyncDispose`,
  "Symbol.prototype": "toString valueOf description",
  Date: "now parse UTC",
  "Date.prototype": `toString toDateString toTimeString toISOString toUTCString toGMTString getDate setDate
    getDay getFullYear setFullYear getHours setHours getMilliseconds setMilliseconds getMinutes setMinutes
    getMonth setMonth getSeconds setSeconds getTime setTime getTimezoneOffset getUTCDate setUTCDate getUTCDay
    getUTCFullYear setUTCFullYear getUTCHours setUTCHours getUTCMilliseconds setUTCMilliseconds getUTCMinutes
    setUTCMinutes getUTCMonth setUTCMonth getUTCSeconds setUTCSeconds valueOf getYear setYear toJSON
    toLocaleString toLocaleDateString toLocaleTimeString`,
  Promise: "all allSettled any race resolve reject",
  "Promise.prototype": "then catch finally",
  RegExp: "input $_ lastMatch $& lastParen $+ leftContext $` rightContext $' $1 $2 $3 $4 $5 $6 $7 $8 $9",
  "RegExp.prototype": `exec dotAll flags global hasIndices ignoreCase multiline source sticky unicode compile
    toString test unicodeSets`,
  Error: "captureStackTrace stackTraceLimit",
  "Error.prototype": "toString",
  JSON: "parse stringify",
  Math: `abs acos acosh asin asinh atan atanh atan2 ceil cbrt expm1 clz32 cos cosh exp floor fround hypot imul
    log log1p log2 log10 max min pow random round sign sin sinh sqrt tan tanh trunc E LN10 LN2 LOG10E LOG2E PI
    SQRT1_2 SQRT2`,
  ArrayBuffer: "isView",
  "ArrayBuffer.prototype": "byteLength slice maxByteLength resizable resize",
  "DataView.prototype": `buffer byteLength byteOffset getInt8 setInt8 getUint8 setUint8 getInt16 setInt16
    getUint16 setUint16 getInt32 setInt32 getUint32 setUint32 getFloat32 setFloat32 getFloat64 setFloat64
    getBigInt64 setBigInt64 getBigUint64 setBigUint64`,
  "Map.prototype": "get set has delete clear entries forEach keys size values",
  BigInt: "asUintN asIntN",
  "BigInt.prototype": "toLocaleString toString valueOf",
  "Set.prototype": "has add delete clear entries forEach size values keys",
  "WeakMap.prototype": "delete get set has",
  "WeakSet.prototype": "delete has add",
  Proxy: "revocable",
  Reflect: `defineProperty deleteProperty apply construct get getOwnPropertyDescriptor getPrototypeOf has
    isExtensible ownKeys preventExtensions set setPrototypeOf`,
  TypedArray: "of from",
  "TypedArray.prototype": `buffer byteLength byteOffset entries keys values at copyWithin every fill filter
    find findIndex findLast findLastIndex forEach includes indexOf join lastIndexOf map reverse reduce
    reduceRight set slice some sort subarray toLocaleString toString toReversed toSorted with`,
};

/** What the rule `node26Language` adds. The standard leaves no freedom in the results of these. */
const NODE_26_GLOBALS = "Iterator Float16Array DisposableStack AsyncDisposableStack SuppressedError";
const NODE_26_MEMBERS: typeof MEMBERS = {
  Array: "fromAsync",
  "ArrayBuffer.prototype": "transfer transferToFixedLength detached",
  "AsyncDisposableStack.prototype": "use adopt defer move disposeAsync disposed",
  "DataView.prototype": "getFloat16 setFloat16",
  "DisposableStack.prototype": "use adopt defer move dispose disposed",
  Error: "isError",
  JSON: "isRawJSON",
  Math: "f16round",
  Promise: "try withResolvers",
  RegExp: "escape",
  "Uint8Array.prototype": "toBase64 toHex",
};

/** The names of the language's globals that stay. */
export function languageGlobals(): string[] {
  return (hasNode26() ? `${GLOBALS} ${NODE_26_GLOBALS}` : GLOBALS).split(/\s+/);
}

function membersOf(path: string): string {
  return [COMMON_MEMBERS, MEMBERS[path], hasNode26() ? NODE_26_MEMBERS[path] : ""].join(" ");
}

/** Deletes all else that this version of V8 has put into the realm. */
export function keepListedLanguage(): void {
  const globals = languageGlobals();
  keepOnly(globalThis, [...globals, REPLACED].join(" "));
  Object.assign(globalThis, { Intl: intlObject() });
  const owners = globals.map((name) => [name, Reflect.get(globalThis, name)]);
  for (const [name, owner] of [...owners, ["TypedArray", Object.getPrototypeOf(Int8Array)]]) {
    keepOnly(Object(owner), membersOf(name));
    keepOnly(Object(owner?.prototype), membersOf(`${name}.prototype`));
  }
  const kept: PropertyKey[] = hasNode26() ? ["constructor", Symbol.toStringTag, Symbol.dispose] : [];
  for (const key of Reflect.ownKeys(ITERATOR_PROTOTYPE))
    if (key !== Symbol.iterator && !kept.includes(key)) Reflect.deleteProperty(ITERATOR_PROTOTYPE, key);
}

function keepOnly(owner: object, names: string): void {
  const kept = new Set(names.split(/\s+/));
  for (const name of Object.getOwnPropertyNames(owner))
    if (!kept.has(name)) Reflect.deleteProperty(owner, name);
}
