// The part of `node:crypto` for signatures. A client may choose a key, so only keys with a known cost are taken.
import { Buffer as NodeBuffer } from "node:buffer";
import nodeCrypto, { type KeyObject as NodeKey } from "node:crypto";
import { HIDDEN_CAUSES } from "../../../determinism/output/hidden-stacks.ts";
import { countSizeSteps, countSteps } from "../../metering/counting.ts";
import { noteThrown } from "../../metering/meter.ts";
import { fromNode } from "./buffer.ts";
import { callCrypto, listedHash } from "./hashes.ts";
import {
  callMethod,
  callNode,
  forDecoder,
  forNode,
  KEPT_STEPS,
  optionsForNode,
  refuseAlike,
  sizeOf,
} from "./node-calls.ts";
import { type Members, refuseUnlisted, withUnlisted } from "./unlisted.ts";

/** The steps of one signature, by the kind of its key. */
const STEPS = new Map([
  ["ed25519", 15_000],
  ["prime256v1", 15_000],
  ["secp256k1", 60_000],
  ["secp384r1", 100_000],
  ["secp521r1", 200_000],
  ["rsa", 50_000],
]);
const PARSING_STEPS = 50_000;
const RSA_BITS_MAX = 8_192;
const RSA_EXPONENT_MAX = 2n ** 32n;
/** Reading a long private key of some kinds computes its public key, which can take seconds. */
const PRIVATE_KEY_BYTES_MAX = 256;
const SALT_LENGTH_MIN = -3;
const FORMATS = ["pem", "der", "jwk"];

const nodeKeys = new WeakMap<object, NodeKey>();

class KeyObject {
  export(given: unknown): unknown {
    const options = optionsForNode(given, "type format");
    if (Object(given).cipher !== undefined) refuseUnlisted("the encryption of a key");
    const { format } = options;
    refuseAlike(
      typeof format === "string" && !FORMATS.includes(format),
      "the format of a key must be pem, der or jwk",
    );
    const exported: unknown = callNode("export()", PARSING_STEPS, () =>
      nodeKeys.get(this)?.export(options as never),
    );
    if (format !== "jwk") return fromNode(exported);
    // The order of Node's members depends on its version.
    return { ...optionsForNode(exported, "kty crv x y n e d") };
  }
}

function keyObjectOf(key: NodeKey): KeyObject {
  countSizeSteps(3 * KEPT_STEPS.object);
  const { type, asymmetricKeyType, asymmetricKeyDetails } = key;
  const own = Object.assign(new KeyObject(), {
    type,
    asymmetricKeyType,
    asymmetricKeyDetails: { ...asymmetricKeyDetails },
  });
  nodeKeys.set(own, key);
  return own;
}

/** Undefined for a kind of key that is not listed. */
function stepsOf({ type, asymmetricKeyType, asymmetricKeyDetails = {} }: NodeKey): number | undefined {
  const { namedCurve, modulusLength = 0, publicExponent = 0n } = asymmetricKeyDetails;
  // Most other kinds sign with random numbers.
  if (type === "private" && asymmetricKeyType !== "ed25519") return undefined;
  if (modulusLength > RSA_BITS_MAX || publicExponent > RSA_EXPONENT_MAX) return undefined;
  return STEPS.get(namedCurve ?? asymmetricKeyType ?? "");
}

function readKey(name: keyof typeof LISTED_KEYS, given: unknown): NodeKey {
  const source = Object(given).key ?? given;
  const key = nodeKeys.get(source) ?? parseKey(name, source, given);
  return key.type === "private" && name === "createPublicKey" ? (callCrypto(name, 0, key) as NodeKey) : key;
}

/** A key that this Node cannot read and one that is not listed fail alike, because a newer Node reads more kinds. */
function parseKey(name: keyof typeof LISTED_KEYS, source: unknown, given: unknown): NodeKey {
  const options = optionsForNode(given, "format type");
  const isJwk = options["format"] === "jwk";
  const key: object = isJwk ? jwkOf(source, name) : bytesOf(source, Object(given).encoding);
  const size = isJwk ? sizeOf(...Object.values(key)) : sizeOf(key);
  countSteps(PARSING_STEPS + size);
  countSizeSteps(2 * (PARSING_STEPS + size));
  const mayBePrivate = name === "createPrivateKey" || (!isJwk && mayHoldPrivateKey(key as Buffer, options));
  let cause: unknown;
  try {
    const read =
      mayBePrivate && size > PRIVATE_KEY_BYTES_MAX
        ? undefined
        : nodeCrypto[name]({ ...options, key } as never);
    const isListed = read !== undefined && stepsOf(read) !== undefined;
    if (isListed && !(mayBePrivate && isDisputed(read, key, options))) return read;
  } catch (error) {
    noteThrown(error);
    cause = error;
  }
  const error = new Error(`crypto.${name}() needs ${LISTED_KEYS[name]}`);
  HIDDEN_CAUSES.set(error, cause);
  throw error;
}

/** Only some versions of Node check the private part of a JWK of which the public key is wanted. */
function jwkOf(source: unknown, name: keyof typeof LISTED_KEYS): object {
  const numbers = name === "createPublicKey" ? "x y n e" : "x y n e d";
  const key: Members = optionsForNode(source, `kty crv ${numbers}`);
  for (const member in key)
    if (member !== "kty" && member !== "crv") key[member] = forDecoder(key[member], "base64url");
  return key;
}

/** Only some versions of Node read a private key for Ed25519 that has another form than the one that they export. */
function isDisputed({ asymmetricKeyType }: NodeKey, given: object, options: Members): boolean {
  if (asymmetricKeyType !== "ed25519") return false;
  const key = nodeCrypto.createPrivateKey({ ...options, key: given } as never);
  const decoded = (text: unknown): Buffer => NodeBuffer.from(String(text), "base64");
  if (options["format"] === "jwk")
    return !decoded(Object(given).x).equals(decoded(key.export({ format: "jwk" }).x));
  const usual = key.export({ format: "der", type: "pkcs8" });
  if (options["format"] === "der") return !usual.equals(given as Buffer);
  return !usual.equals(decoded(String(given).split("PRIVATE KEY-----")[1]?.split("-----")[0]));
}

const LISTED_KEYS = {
  createPublicKey: "a public key for Ed25519, P-256, P-384, P-521, secp256k1, or RSA of up to 8192 bits",
  createPrivateKey: "a private key for Ed25519, without a passphrase",
};

function bytesOf(source: unknown, encoding: unknown): Buffer {
  return callMethod(NodeBuffer, "from", [source, encoding]) as Buffer;
}

function mayHoldPrivateKey(bytes: Buffer, { format, type }: Members): boolean {
  return format === "der" ? type !== "spki" : bytes.includes("PRIVATE KEY");
}

function verifyingKey(given: unknown): object {
  const key = readKey("createPublicKey", given);
  const steps = stepsOf(key) ?? 0;
  countSteps(steps);
  countSizeSteps(2 * steps);
  const options = optionsForNode(given, "dsaEncoding padding saltLength");
  // Newer versions of OpenSSL give a meaning to further negative lengths.
  refuseAlike(
    Number(options["saltLength"]) < SALT_LENGTH_MIN,
    `saltLength must be at least ${SALT_LENGTH_MIN}`,
  );
  return { ...options, key };
}

function createVerify(hash: unknown): Members {
  const inner = callCrypto("createVerify", 0, listedHash(hash)) as nodeCrypto.Verify;
  const outer: Members = {
    update: (...args: unknown[]) => callMethod(inner, "update", args) && outer,
    end: (data: unknown = "") => callMethod(inner, "update", [data]) && outer,
    verify(given: unknown, signature: unknown, encoding: unknown) {
      const key = verifyingKey(given);
      const bytes = bytesOf(signature, encoding);
      return callNode("verify()", 0, () => inner.verify(key as never, bytes));
    },
  };
  return outer;
}

export const SIGNATURE_FUNCTIONS: Members = {
  KeyObject,
  createVerify,
  createPublicKey: (given: unknown) => keyObjectOf(readKey("createPublicKey", given)),
  createPrivateKey: (given: unknown) => keyObjectOf(readKey("createPrivateKey", given)),
  verify(...[hash, data, key, signature, callback]: unknown[]) {
    if (callback !== undefined) refuseUnlisted("crypto.verify() with a callback");
    return callCrypto(
      "verify",
      0,
      hash && listedHash(hash),
      forNode(data),
      verifyingKey(key),
      forNode(signature),
    );
  },
  sign(hash: unknown, data: unknown, given: unknown, callback: unknown) {
    if (callback !== undefined) refuseUnlisted("crypto.sign() with a callback");
    const key = readKey("createPrivateKey", given);
    return fromNode(callCrypto("sign", stepsOf(key) ?? 0, hash && listedHash(hash), forNode(data), key));
  },
  constants: withUnlisted("crypto.constants", {
    RSA_PKCS1_PADDING: 1,
    RSA_PKCS1_PSS_PADDING: 6,
    RSA_PSS_SALTLEN_DIGEST: -1,
    RSA_PSS_SALTLEN_AUTO: -2,
  }),
};
