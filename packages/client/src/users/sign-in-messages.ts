// What a page and a gateway exchange at `POST /sign-in/STEP` (docs/reference/user-details.md).
import { encodeUtf8 } from "@destiny/core/wire/utf8";

/** By this beginning of `state`, a page tells the provider's answer from its own parameters. */
export const STATE_PREFIX = "destiny.";

/** The content of each step's request. */
export interface SignInRequests {
  /** `page` is the page's address. With `asksAgain`, the provider must not reuse its own session. */
  readonly begin: { readonly page: string; readonly asksAgain: boolean };
  /** `answer` has the parameters with which the provider has sent the browser back. */
  readonly finish: { readonly answer: string };
  readonly renew: { readonly session: string };
  readonly end: { readonly session: string };
  /** Asks for the file keys of sealed values, whose headers are in base64. */
  readonly open: { readonly session: string; readonly headers: readonly string[] };
}

/** The answer to `open`: for each header its file key in hexadecimal, or "forbidden" or "invalid". */
export interface FileKeys {
  readonly fileKeys: readonly string[];
  /** The places whose "invalid" means that the gateway's key is outdated. */
  readonly outdated?: readonly number[];
}

/** The answer to `finish` and `renew`. */
export interface Grant {
  readonly certificate: string;
  readonly validMillis: number;
  /** Encrypted for the organisation's gateways, and usable only with the certified key. */
  readonly session: string;
  readonly user: {
    readonly organisation: string;
    readonly user: string;
    readonly roles: readonly string[];
    readonly displayName: string;
  };
}

/** What the page's key signs. `content` is the request's content as JSON. */
export function signedStep(step: keyof SignInRequests, content: string): Uint8Array {
  return encodeUtf8(`destiny sign-in ${step} ${content}`);
}
