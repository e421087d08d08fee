import { shellWord } from "../output/command-name.ts";

/** The beginning of a `curl` command that sends the token of this file. It shows no secret. */
export function curlWith(tokenFile: string | undefined): string {
  return tokenFile === undefined ? "curl" : `curl --oauth2-bearer "$(cat ${shellWord(tokenFile)})"`;
}
