import type { JSONWebKeySet } from "jose";
import * as openid from "openid-client";
import type { Logger } from "pino";
import { HttpError } from "../http/http-error.ts";
import { AccessTokens } from "./access-tokens.ts";
import { bearerIdentityOf, identityOf } from "./claims.ts";
import {
  type Attempt,
  type Identity,
  type IdentityProvider,
  type Login,
  SubjectRefusedError,
  signInRefused,
  tokenRefused,
} from "./identity-provider.ts";
import { paced } from "./paced.ts";
import { describeUnreachable, useProxy } from "./provider-fetch.ts";
import type { SignInSettings } from "./settings.ts";

const TIMEOUT_SECONDS = 10;
/** The log names the provider's failures at most once in this time. */
const WARNING_PERIOD_MILLIS = 10_000;
/** Sent beside `prompt`, because any `max_age` obliges the provider to state the time of the login. */
const MAX_AGE_SECONDS = 60;
/** Allows for rounded times, and for the clocks of two gateways. */
const LOGIN_SLACK_SECONDS = 5;

type Tokens = openid.TokenEndpointResponse & openid.TokenEndpointResponseHelpers;

/** A company's login, by OpenID Connect's code flow with PKCE. It is discovered when it first answers. */
export class OpenIdProvider implements IdentityProvider {
  readonly #settings: SignInSettings;
  readonly #log: Pick<Logger, "warn">;
  readonly #accessTokens = new AccessTokens(() => this.#ask(fetchKeys));
  readonly #discover = paced(() => discover(this.#settings));
  #configuration: openid.Configuration | undefined;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(settings: SignInSettings, log: Pick<Logger, "warn">) {
    this.#settings = settings;
    this.#log = log;
    if (settings.proxy !== undefined) useProxy(settings.proxy);
  }

  /** Logs a warning if the provider cannot be used now. Never rejects. */
  async probe(): Promise<void> {
    await this.#ask(async () => undefined).catch(() => undefined);
  }

  begin({ page, state, nonce, verifier, loginAfter }: Attempt): Promise<string> {
    const { scopes, parameters, promptAgain, checkLoginTime } = this.#settings;
    const again = {
      prompt: parameters["prompt"] === "consent" ? `${promptAgain} consent` : promptAgain,
      ...(checkLoginTime && { max_age: String(MAX_AGE_SECONDS) }),
    };
    return this.#ask(async (configuration) => {
      // A fragment reaches neither the log of the page's server nor a Referer header.
      const hasFragment = configuration.serverMetadata().response_modes_supported?.includes("fragment");
      return openid.buildAuthorizationUrl(configuration, {
        ...parameters,
        ...(loginAfter !== undefined && again),
        state,
        nonce,
        scope: scopes.join(" "),
        redirect_uri: page,
        response_type: "code",
        response_mode: hasFragment ? "fragment" : "query",
        code_challenge: await openid.calculatePKCECodeChallenge(verifier),
        code_challenge_method: "S256",
      }).href;
    }, true);
  }

  async finish(
    { page, state, nonce, verifier, loginAfter }: Attempt,
    answer: URLSearchParams,
  ): Promise<Login> {
    const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier };
    const tokens = await this.#ask((configuration) =>
      openid.authorizationCodeGrant(configuration, new URL(`${page}?${answer}`), checks),
    );
    if (tokens.refresh_token === undefined)
      this.#log.warn(
        'the identity provider gives no refresh token, so this sign-in cannot be renewed: check "scopes" and the client\'s grant types. Some providers also need "parameters": { "prompt": "consent" }',
      );
    const login = this.#loginOf(tokens);
    if (loginAfter !== undefined && !this.#isNewLogin(tokens, loginAfter)) {
      throw new SubjectRefusedError(
        (await login.identify()).subject,
        'The identity provider has not confirmed a new login. Log out there, and sign in again. If that does not help, the gateway\'s operator should check the setting "checkLoginTime".',
      );
    }
    return { ...login, logoutUrl: this.#logoutUrl(tokens, page) };
  }

  async renew(refreshToken: string): Promise<Login> {
    return this.#loginOf(
      await this.#ask((configuration) => openid.refreshTokenGrant(configuration, refreshToken)),
    );
  }

  end(refreshToken: string): Promise<void> {
    return this.#ask(async (configuration) => {
      if (configuration.serverMetadata().revocation_endpoint !== undefined)
        await openid.tokenRevocation(configuration, refreshToken);
    });
  }

  async verify(token: string): Promise<Identity & { readonly expiresAt: number }> {
    const { audience, clientId } = this.#settings;
    if (audience === undefined) throw tokenRefused('its settings name no "audience"');
    const issuer = await this.#ask(async (configuration) => configuration.serverMetadata().issuer);
    const { claims, expiresAt } = await this.#accessTokens.verify(token, { issuer, audience, clientId });
    return { ...bearerIdentityOf(claims, this.#settings), expiresAt };
  }

  /** The browser's user can remove `prompt` and `max_age` from the address, so only the ID token proves a login. */
  #isNewLogin(tokens: Tokens, loginAfter: number): boolean {
    if (!this.#settings.checkLoginTime) return true;
    const claims = tokens.claims();
    // Two durations are compared, so the provider's clock may differ from this one.
    if (claims?.auth_time !== undefined)
      return claims.iat - claims.auth_time <= (Date.now() - loginAfter) / 1_000 + LOGIN_SLACK_SECONDS;
    if (this.#configuration?.serverMetadata().claims_supported?.includes("auth_time")) return false;
    this.#log.warn(
      'the identity provider states no time of login, so it may have reused a login from before a sign-out: set "providerLogout" if people share computers',
    );
    return true;
  }

  #logoutUrl({ id_token = "" }: Tokens, page: string): string | undefined {
    if (!this.#settings.providerLogout) return undefined;
    const parameters = { id_token_hint: id_token, post_logout_redirect_uri: page };
    if (this.#configuration?.serverMetadata().end_session_endpoint !== undefined)
      return openid.buildEndSessionUrl(this.#configuration, parameters).href;
    this.#log.warn(
      '"providerLogout" has no effect, because the identity provider names no end_session_endpoint',
    );
    return undefined;
  }

  #loginOf(tokens: Tokens): Login {
    const identify = async (): Promise<Identity> => {
      const claims = tokens.claims();
      if (claims !== undefined && !this.#settings.userInfo) return identityOf(claims, this.#settings);
      // A renewal need not bring an ID token. The route then compares the subject with the session's.
      const further = await this.#ask((configuration) =>
        openid.fetchUserInfo(configuration, tokens.access_token, claims?.sub ?? openid.skipSubjectCheck),
      );
      return identityOf({ ...claims, ...further }, this.#settings);
    };
    return { refreshToken: tokens.refresh_token, identify };
  }

  /** With `rediscovers`, a user stays on the page and gets a reason while the provider is down. */
  async #ask<Result>(
    question: (configuration: openid.Configuration) => Promise<Result>,
    rediscovers = false,
  ): Promise<Result> {
    try {
      if (rediscovers || this.#configuration === undefined) this.#configuration = await this.#discover();
      return await question(this.#configuration);
    } catch (error) {
      throw this.#httpErrorOf(error as Error);
    }
  }

  /** The library's errors hold the provider's responses with their tokens, so none is logged or passed on. */
  #httpErrorOf(error: Error): HttpError {
    if (error instanceof openid.AuthorizationResponseError)
      return signInRefused(
        `The identity provider has refused the sign-in: ${(error.error_description ?? error.error).slice(0, 300)}`,
      );
    if (
      error instanceof openid.ResponseBodyError &&
      ["invalid_grant", "interaction_required"].includes(error.error)
    )
      return signInRefused("The identity provider has ended this sign-in. Sign in again.");
    const why = causeOf(error, this.#settings.proxy);
    if (performance.now() - this.#warnedAt >= WARNING_PERIOD_MILLIS) {
      this.#warnedAt = performance.now();
      this.#log.warn({ provider: this.#settings.provider, why }, "the identity provider cannot be used");
    }
    return new HttpError(
      503,
      "provider-unavailable",
      `The identity provider cannot be used at the moment: ${why}.`,
      { "Retry-After": "5" },
    );
  }
}

function discover({ provider, clientId, clientSecret }: SignInSettings): Promise<openid.Configuration> {
  const url = new URL(provider);
  const authenticate: openid.ClientAuth = (server, ...rest) => {
    const takesPost = server.token_endpoint_auth_methods_supported?.includes("client_secret_post");
    return (takesPost ? openid.ClientSecretPost : openid.ClientSecretBasic)(clientSecret)(server, ...rest);
  };
  const execute = url.protocol === "http:" ? [openid.allowInsecureRequests] : [];
  return openid.discovery(url, clientId, undefined, authenticate, {
    timeout: TIMEOUT_SECONDS,
    execute,
  });
}

async function fetchKeys(configuration: openid.Configuration): Promise<JSONWebKeySet> {
  const { issuer, jwks_uri: url = "" } = configuration.serverMetadata();
  if (!(url.startsWith("https:") || issuer.startsWith("http:")))
    throw new Error("its keys have no https:// address");
  const response = await fetch(url, {
    redirect: "error",
    signal: AbortSignal.timeout(TIMEOUT_SECONDS * 1_000),
  });
  if (!response.ok) throw new Error(`it answers the request for its keys with status ${response.status}`);
  return (await response.json()) as JSONWebKeySet;
}

function causeOf(error: Error, proxy: string | undefined): string {
  const { status, cause } = error as { status?: number; cause?: unknown };
  if (status === 401) return 'it does not accept "clientId" with the client secret';
  if (error instanceof openid.ResponseBodyError)
    return `it answers with the error ${error.error.slice(0, 64)}`;
  if (cause instanceof Response)
    return `it answers with status ${cause.status}, and not as OpenID Connect demands`;
  if (!(cause instanceof Error)) return error.message;
  if (error instanceof TypeError) return describeUnreachable(cause, proxy);
  // A parser's message would quote the response.
  return cause instanceof SyntaxError ? error.message : cause.message;
}
