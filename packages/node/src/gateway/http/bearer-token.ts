import { hash, timingSafeEqual } from "node:crypto";
import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import { readText } from "@destiny/system/files/read-text";
import { HttpError } from "./http-error.ts";

const TOKEN_LENGTH_MIN = 16;
const TOKEN_LENGTH_MAX = 1_024;
const SCHEME = /^bearer +/i;
const REMEDY = "write a token into it, as by openssl rand -hex 32";

/** The secret that callers of a gateway must send as `Authorization: Bearer TOKEN`. */
export class BearerToken {
  readonly #digest: Buffer;

  constructor(token: string) {
    this.#digest = digestOf(token);
  }

  /** Reads a file that has the token on one line. Throws {@link ConfigurationError}, whose message never shows the content. */
  static read(path: string): BearerToken {
    const token = readText(path, REMEDY, 1).trim().replace(SCHEME, "");
    if (!/^[\x21-\x7e]*$/.test(token))
      throw new ConfigurationError(`${path} must have one line of ASCII without spaces: ${REMEDY}`);
    if (token.length < TOKEN_LENGTH_MIN || token.length > TOKEN_LENGTH_MAX) {
      throw new ConfigurationError(
        `${path} has ${token.length} characters, and a token has ${TOKEN_LENGTH_MIN} to ${TOKEN_LENGTH_MAX}: ${REMEDY}`,
      );
    }
    return new BearerToken(token);
  }

  /** Whether a text is the token. Digests are compared, so the time taken tells nothing about the token or its length. */
  matches(text: string): boolean {
    return timingSafeEqual(digestOf(text), this.#digest);
  }

  /** Throws an {@link HttpError} unless this value of the header `Authorization` has the token. */
  check(authorization = ""): void {
    const isBearer = SCHEME.test(authorization);
    if (isBearer && this.matches(authorization.replace(SCHEME, ""))) return;
    const message = isBearer
      ? "The bearer token is not the one in this gateway's token file."
      : "This gateway demands a token: send the header Authorization: Bearer TOKEN.";
    throw new HttpError(401, "unauthorized", message, { "WWW-Authenticate": "Bearer" });
  }
}

function digestOf(text: string): Buffer {
  return hash("sha256", text, "buffer");
}
