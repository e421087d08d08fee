import { fromHex } from "@destiny/core/wire/hex";
import type { CommonOptions } from "../../common-options.ts";
import { DestinyError } from "../../errors.ts";
import { type ClusterSource, connectWith, gatewayAddressOf } from "../connect.ts";
import { errorForUser } from "./outage.ts";
import { signWith } from "./page-key.ts";
import { SharedSignIn } from "./shared-sign-in.ts";
import type { SignIn } from "./types.ts";

/** What `openSignIn` is told. The further options are those of `connect`. */
export interface SignInOptions extends Omit<CommonOptions, "certificate" | "onSignedOut"> {
  /** The address of the organisation's `destiny gateway --sign-in`. */
  readonly gateway: string;
  /** The gateways that relay the page's calls. By default, `gateway` does. */
  readonly gateways?: string | readonly string[];
}

/**
 * Continues this browser's sign-in, or finishes one from which the identity provider has just returned. Call
 * it once when the page loads, before a router reads the address.
 */
export function openSignIn(source: ClusterSource, options: SignInOptions): SignIn {
  if (typeof options?.gateway !== "string") {
    const example = '{ gateway: "https://destiny.example.org" }';
    throw new DestinyError(
      "BAD_CONFIGURATION",
      `openSignIn needs the address of a gateway, as in ${example}`,
    );
  }
  const { gateway, gateways = gateway, ...common } = options;
  return new SharedSignIn(gatewayAddressOf(gateway).replace(/\/*$/, "/"), (pageKey, user, opener) => {
    const key = { publicKey: fromHex(pageKey.id), sign: (message: Uint8Array) => signWith(pageKey, message) };
    return connectWith(source, { ...common, ...user, gateways, key }, opener).catch((error: unknown) => {
      throw errorForUser(error, common.onWarning);
    });
  });
}
