import {
  type FileKeys,
  type Grant,
  type SignInRequests,
  signedStep,
} from "@destiny/client/users/sign-in-messages";
import { toHex } from "@destiny/core/wire/hex";
import { DestinyError } from "../../errors.ts";
import { type PageKey, signWith } from "./page-key.ts";

/** Longer than the gateway waits for the provider, so that a new refresh token is not dropped. */
const TIMEOUT_MILLIS = 35_000;

interface Answers {
  readonly begin: { readonly url: string };
  readonly finish: Grant;
  readonly renew: Grant;
  readonly open: FileKeys;
  readonly end: { readonly logoutUrl?: string };
}

interface Failure {
  readonly error?: { readonly code: string; readonly message: string };
  readonly session?: string;
}

/**
 * Takes one step at the gateway. Rejects with the code `SIGN_IN_REFUSED`, or with `UNREACHABLE` if another
 * try may succeed. `keep` gets the new session that a failed renewal can bring.
 */
export async function askGateway<Step extends keyof SignInRequests>(
  { gateway, key }: { readonly gateway: string; readonly key: PageKey },
  step: Step,
  request: SignInRequests[Step],
  keep?: (session: string) => Promise<void>,
): Promise<Answers[Step]> {
  const content = JSON.stringify(request);
  const signature = toHex(await signWith(key, signedStep(step, content)));
  const body = JSON.stringify({ key: key.id, content, signature });
  const signal = AbortSignal.timeout(TIMEOUT_MILLIS);
  const response = await fetch(`${gateway}sign-in/${step}`, { method: "POST", body, signal }).catch(
    (cause: unknown) => {
      const message = `The gateway ${gateway} cannot be reached, or does not list this site under "pages".`;
      throw new DestinyError("UNREACHABLE", message, { cause });
    },
  );
  const answer = await response.json().catch(() => null);
  if (response.ok && answer !== null) return answer as Answers[Step];
  const { error, session } = (answer ?? {}) as Failure;
  if (session !== undefined) await keep?.(session);
  if (error?.code === "sign-in-refused") throw new DestinyError("SIGN_IN_REFUSED", error.message);
  const told = error?.code === "no-such-path" ? undefined : error?.message;
  throw new DestinyError(
    "UNREACHABLE",
    told ?? `No gateway with sign-in answers at ${gateway} (status ${response.status}).`,
  );
}
