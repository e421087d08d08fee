import { hash } from "node:crypto";
import { bareToken } from "@destiny/client/token-text";
import type { Logger } from "pino";
import { followFiles } from "./follow-files.ts";
import { HttpError } from "./http-error.ts";
import { type ListedToken, readTokenFile } from "./token-file.ts";

const SCHEME = /^bearer +/i;

type TokenLog = Pick<Logger, "info" | "warn">;

/** The secrets of which callers of a gateway must send one as `Authorization: Bearer TOKEN`. */
export class BearerToken {
  /** Digests are compared, so the time taken tells nothing about a token or its length. */
  #digests: ReadonlySet<string>;
  readonly #path: string | undefined;
  /** The lines of the file that were read as tokens. */
  #lines: readonly number[] = [];
  #isFileRefused = false;
  readonly #streams = new Set<{ readonly given: string; readonly end: () => void }>();

  constructor(tokens: string | readonly string[], path?: string) {
    this.#digests = new Set([tokens].flat().map(digestOf));
    this.#path = path;
  }

  /** Reads a token file. Throws as {@link readTokenFile}. */
  static read(path: string): BearerToken {
    const read = new BearerToken([], path);
    read.#take(readTokenFile(path));
    return read;
  }

  /** Equal for gateways that accept the same tokens. */
  get fingerprint(): string {
    return [...this.#digests].sort().join();
  }

  /** Reads the file again when it changes, and at SIGHUP. Returns the function that stops this. */
  follow(log: TokenLog): () => void {
    const path = this.#path;
    if (path === undefined) return () => undefined;
    this.#report(log, "the token file is read");
    return followFiles(
      [path],
      () => this.#replace(readTokenFile(path), log),
      (cause) => {
        this.#isFileRefused = true;
        log.warn(`the earlier tokens stay in force, because ${cause}`);
      },
    );
  }

  /**
   * Whether a text is one of the tokens, alone or as a line of a token file: callers often send their copy of
   * the file.
   */
  matches(text: string): boolean {
    return this.#digests.has(digestOf(text)) || this.#digests.has(digestOf(bareToken(text)));
  }

  /** Throws an {@link HttpError} unless this value of the header `Authorization` has one of the tokens. */
  check(authorization = ""): void {
    const isBearer = SCHEME.test(authorization);
    if (isBearer && this.matches(authorization.replace(SCHEME, ""))) return;
    const advice = this.#isFileRefused
      ? "Its token file cannot be used, so the earlier tokens hold: read its log."
      : "A change of its token file takes effect within a second.";
    const message = isBearer
      ? `This gateway does not accept the bearer token. ${advice}`
      : "This gateway demands a token: send the header Authorization: Bearer TOKEN. Its operator has the token in a file, by default KEY.token or the cluster's file token.";
    throw new HttpError(401, "unauthorized", message, { "WWW-Authenticate": "Bearer" });
  }

  /**
   * Calls `end` once the token or header with which a stream began is no longer accepted. Returns the
   * function that forgets the stream.
   */
  onRevoked(given: string, end: () => void): () => void {
    const stream = { given: given.replace(SCHEME, ""), end };
    if (this.matches(stream.given)) this.#streams.add(stream);
    else end();
    return () => void this.#streams.delete(stream);
  }

  #take(listed: readonly ListedToken[]): void {
    this.#digests = new Set(listed.map(({ token }) => digestOf(token)));
    this.#lines = listed.map(({ line }) => line);
  }

  #report(log: TokenLog, message: string): void {
    log.info({ tokens: this.#digests.size, lines: this.#lines }, message);
    if (this.#digests.size === 0) log.warn(`${this.#path} has only comments, so no token is accepted`);
  }

  #replace(listed: readonly ListedToken[], log: TokenLog): void {
    const before = [...this.#digests].join();
    this.#take(listed);
    if (this.#isFileRefused || before !== [...this.#digests].join())
      this.#report(log, "the token file has changed");
    this.#isFileRefused = false;
    for (const stream of this.#streams) {
      if (this.matches(stream.given)) continue;
      this.#streams.delete(stream);
      stream.end();
    }
  }
}

function digestOf(text: string): string {
  return hash("sha256", text, "base64");
}
