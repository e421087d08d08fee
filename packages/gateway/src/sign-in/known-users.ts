// An organisation's own record of its users, from which `destiny users identify` finds the person behind an id.
import { existsSync, readFileSync, statSync } from "node:fs";
import { decodeText, linesOf } from "@destiny/system/files/read-text";
import { appendLines } from "@destiny/system/files/saved-text";

/** A full file takes no further lines. */
const FILE_BYTES_MAX = 67_108_864;

/** One line of the file. A gateway's log has the same members. */
export interface KnownUser {
  readonly subject: string;
  readonly displayName?: string | undefined;
}

/** Where the users of this issuer's file are recorded by default. */
export function knownUsersPath(issuerFile: string): string {
  return `${issuerFile}.users`;
}

/** A file with one line of JSON for each subject and name. Several processes may append to it. */
export class KnownUsers {
  readonly #path: string;
  readonly #warn: (message: string) => void;
  #lines: Set<string> | undefined;
  #isFailing = false;

  constructor(path: string, warn: (message: string) => void) {
    this.#path = path;
    this.#warn = warn;
  }

  /** Never throws, because a full disk must not keep users out. Warns once for a series of failures. */
  add({ subject, displayName }: KnownUser): void {
    const line = JSON.stringify({ subject, displayName });
    try {
      this.#lines ??= this.#read();
      if (this.#lines.has(line)) return;
      this.#append(`${line}\n`);
      this.#lines.add(line);
      this.#isFailing = false;
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (!this.#isFailing)
        this.#warn(
          `users cannot be recorded for destiny users identify in ${this.#path} (${code ?? message})`,
        );
      this.#isFailing = true;
    }
  }

  #read(): Set<string> {
    const path = this.#path;
    return new Set(existsSync(path) ? linesOf(decodeText(readFileSync(path), path)) : []);
  }

  #append(text: string): void {
    if ((statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0) >= FILE_BYTES_MAX)
      throw new Error("the file is full: move it to an archive");
    appendLines(this.#path, text, { mode: 0o600 });
  }
}
