// The part of `node:crypto` that needs no key pair. The algorithms are listed, because each build of Node has others.
import nodeCrypto from "node:crypto";
import { countSizeSteps } from "../../metering/counting.ts";
import { fromNode } from "./buffer.ts";
import { textOf } from "./conversions.ts";
import {
  callMethod,
  callNode,
  countPassed,
  forNode,
  KEPT_STEPS,
  optionsForNode,
  refuseAlike,
  sizeOf,
} from "./node-calls.ts";
import { type Members, membersNamed, refuseUnlisted } from "./unlisted.ts";

const HASH =
  /^(RSA-)?(md5|ripemd160|sha-?(1|224|256|384|512)|sha512-256|sha3-(224|256|384|512)|blake2b512|blake2s256)$/i;
const CIPHER = /^(aes-(128|192|256)-(cbc|ctr|gcm)|chacha20-poly1305)$/i;
const SETUP_STEPS = 400;
const PBKDF2_ROUND_STEPS = 60;
/** The size steps of the job and the contexts that OpenSSL makes for one derived key. */
const DERIVATION_STEPS = 3_000;
const SCRYPT_BLOCK_STEPS = 40;

/** Returns the name of a hash function, or throws if that function is not listed. */
export function listedHash(name: unknown): string {
  if (typeof name !== "string" || !HASH.test(name)) refuseUnlisted(`the hash function ${textOf(name)}`);
  // Versions of OpenSSL know different aliases.
  return name.slice(0, 4).toUpperCase() === "RSA-" ? name.slice(4) : name;
}

/** An object with only these methods of an object of Node. */
function withMethods(inner: object, names: string): Members {
  let hasData = false;
  const outer = membersNamed(names, (name) => (...args: unknown[]) => {
    refuseAlike(name === "setAAD" && hasData, "setAAD() must be called before update()");
    const result = callMethod(inner, name, name === "setAAD" ? args.slice(0, 1) : args, 0.5);
    hasData ||= name === "update" && sizeOf(args[0]) > 0;
    if (name === "copy") {
      countSizeSteps(KEPT_STEPS.nativeObject);
      return withMethods(result as object, names);
    }
    return result === inner ? outer : fromNode(result);
  });
  return outer;
}

/** Calls a function of `node:crypto`, and counts `steps` besides the size of the arguments. */
export function callCrypto(name: string, steps: number, ...args: unknown[]): object {
  countPassed(args, 0.5);
  return callNode(`crypto.${name}()`, SETUP_STEPS + sizeOf(...args) + Math.max(steps || 0, 0), () =>
    Reflect.get(nodeCrypto, name)(...args),
  );
}

function cipher(name: string, methods: string): unknown {
  return (algorithm: unknown, key: unknown, vector: unknown, given: unknown) => {
    if (typeof algorithm !== "string" || !CIPHER.test(algorithm))
      refuseUnlisted(`the cipher ${textOf(algorithm)}`);
    // Without a length, only some versions of Node take a short tag.
    const options = { authTagLength: 16, ...optionsForNode(given, "authTagLength") };
    countSizeSteps(2 * KEPT_STEPS.nativeObject);
    const inner = callCrypto(name, 0, algorithm, forNode(key), forNode(vector), options);
    return withMethods(inner, `update final setAAD setAutoPadding ${methods}`);
  };
}

function pbkdf2Sync(...given: unknown[]): unknown {
  const args = given.slice(0, 4).map(forNode);
  const hash = listedHash(given[4]);
  refuseAlike(args[3] === 0, "crypto.pbkdf2Sync() needs a length above 0");
  const blocks = Math.ceil(Number(args[3]) / nodeCrypto.createHash(hash).digest().length);
  const steps = blocks * (PBKDF2_ROUND_STEPS * Number(args[2]) + sizeOf(args[1]));
  countSizeSteps(DERIVATION_STEPS);
  return fromNode(callCrypto("pbkdf2Sync", steps, ...args, hash));
}

function scryptSync(...given: unknown[]): unknown {
  const args = given.slice(0, 3).map(forNode);
  const options = optionsForNode(given[3], "N r p cost blockSize parallelization maxmem");
  const { N, r, p, cost, blockSize, parallelization } = options;
  const blocks = (r || blockSize || 8) * (p || parallelization || 1);
  const steps =
    blocks * (SCRYPT_BLOCK_STEPS * (N || cost || 16_384) + SETUP_STEPS + sizeOf(args[1]) + Number(args[2]));
  return fromNode(callCrypto("scryptSync", steps, ...args, options));
}

function hkdfSync(hash: unknown, ...given: unknown[]): unknown {
  const args = given.map(forNode);
  refuseAlike(args[3] === 0, "crypto.hkdfSync() needs a length above 0");
  countSizeSteps(DERIVATION_STEPS);
  return (fromNode(callCrypto("hkdfSync", 10 * Number(args[3]), listedHash(hash), ...args)) as Uint8Array)
    .buffer;
}

export const HASH_FUNCTIONS: Members = {
  pbkdf2Sync,
  scryptSync,
  hkdfSync,
  createHash: (hash: unknown) =>
    withMethods(callCrypto("createHash", 0, listedHash(hash)), "update digest copy"),
  createHmac: (hash: unknown, key: unknown) => {
    countSizeSteps(KEPT_STEPS.nativeObject);
    return withMethods(callCrypto("createHmac", 0, listedHash(hash), forNode(key)), "update digest");
  },
  hash: (hash: unknown, data: unknown, encoding: unknown) => {
    refuseAlike(Object(encoding) === encoding, "the encoding of crypto.hash() must be a text");
    return fromNode(callCrypto("hash", 0, listedHash(hash), forNode(data), forNode(encoding)));
  },
  timingSafeEqual: (...args: unknown[]) => callMethod(nodeCrypto, "timingSafeEqual", args),
  createCipheriv: cipher("createCipheriv", "getAuthTag"),
  createDecipheriv: cipher("createDecipheriv", "setAuthTag"),
};
