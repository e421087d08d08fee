import type { KeyAnswer, KeyOpener } from "@destiny/client/sealed/key-opener";
import { asError } from "@destiny/core/kernel/thrown";
import { fromHex } from "@destiny/core/wire/hex";
import type { Connection } from "../../connection.ts";
import { DestinyError, type ErrorCode } from "../../errors.ts";
import { askGateway } from "./ask-gateway.ts";
import { drawPageKey, type PageKey } from "./page-key.ts";
import { leaveFor, takeAnswer } from "./round-trip.ts";
import { SavedSignIn } from "./saved-sign-in.ts";
import type { SignedInUser, SignIn, SignInSnapshot } from "./types.ts";
import { web } from "./web-platform.ts";

const RETRY_MILLIS = 1_000;
const RETRY_MILLIS_MAX = 15_000;
/** A saved certificate is not used in the last tenth of its life. */
const USABLE_FRACTION = 0.9;
/** After these errors, no further try with the same key can succeed. */
const FINAL: ReadonlySet<ErrorCode> = new Set(["SIGN_IN_REFUSED", "REVOKED"]);
const LOADING: SignInSnapshot = { status: "loading" };

type Connect = (
  key: PageKey,
  user: { certificate(): Promise<string>; onSignedOut(error: Error): void },
  opener: KeyOpener,
) => Promise<Connection>;
/** What a tab tells the others after it has changed the record: why the sign-in has ended, if not by the user. */
type Notice = Pick<DestinyError, "code" | "message"> | null;

/** This tab's use of one key. */
interface Use {
  readonly key: PageKey;
  user: SignedInUser;
  db?: Connection;
  /** The certificate that the connection has got last. */
  given?: string;
}

/** One tab's view of the saved sign-in. The tab has a connection while the record has a certified key. */
export class SharedSignIn implements SignIn {
  readonly #gateway: string;
  readonly #connect: Connect;
  readonly #saved: SavedSignIn;
  readonly #tabs: InstanceType<typeof BroadcastChannel>;
  readonly #listeners = new Set<() => void>();
  #snapshot: SignInSnapshot = LOADING;
  #use: Use | undefined;

  constructor(gateway: string, connect: Connect) {
    this.#gateway = gateway;
    this.#connect = connect;
    this.#saved = new SavedSignIn(gateway);
    this.#tabs = new BroadcastChannel(this.#saved.name);
    this.#tabs.onmessage = (event) => {
      const { data } = event as { data: Notice };
      this.#follow(data ? new DestinyError(data.code, data.message) : undefined).catch(this.#show);
    };
    // Node has this method. The channel must not keep a process alive that renders the page.
    this.#tabs.unref?.();
    this.#start().catch(this.#show);
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  readonly getSnapshot = (): SignInSnapshot => this.#snapshot;

  readonly getServerSnapshot = (): SignInSnapshot => LOADING;

  readonly signIn = (): Promise<void> => this.#begin().catch(this.#show);

  readonly signOut = (): Promise<void> => this.#signOut().catch(this.#show);

  async #signOut(): Promise<void> {
    const { key = this.#use?.key } = await this.#saved.read();
    if (key !== undefined) return this.#end(key);
    // The session has expired, but the provider may still have its login.
    await this.#saved.locked((saved) => this.#saved.write({ ...saved, asksAgain: true }));
  }

  async #start(): Promise<void> {
    demandSecureContext();
    const returned = takeAnswer(this.#gateway);
    if (returned !== undefined) await this.#finish(returned.answer);
    if (returned?.elsewhere === undefined) await this.#follow();
    else web.location.replace(returned.elsewhere);
  }

  async #begin(): Promise<void> {
    demandSecureContext();
    const {
      key,
      grant,
      asksAgain = false,
    } = await this.#saved.locked(async (saved) => {
      const withKey = { ...saved, key: saved.key ?? (await drawPageKey()) };
      await this.#saved.write(withKey);
      return withKey;
    });
    if (grant !== undefined) return this.#follow();
    const { origin, pathname } = new URL(web.location.href);
    const gateway = this.#gateway;
    const { url } = await askGateway({ gateway, key }, "begin", { page: origin + pathname, asksAgain });
    leaveFor(url, gateway);
  }

  #finish(answer: string): Promise<void> {
    return this.#saved.locked(async (saved) => {
      // An answer never replaces a sign-in. With a new key the gateway refuses it, and uses up its code.
      const key = (saved.grant === undefined && saved.key) || (await drawPageKey());
      try {
        const grant = await askGateway({ gateway: this.#gateway, key }, "finish", { answer });
        await this.#saved.write({ key, grant: { ...grant, receivedAt: Date.now() } });
        this.#tabs.postMessage(null);
      } catch (error) {
        if (saved.grant !== undefined) return;
        if (FINAL.has(errorOf(error).code)) await this.#saved.write({ ...saved, asksAgain: true });
        throw error;
      }
    });
  }

  /** Makes this tab agree with the record. */
  async #follow(reason?: unknown): Promise<void> {
    const { key, grant } = await this.#saved.read();
    if (grant !== undefined && key?.id === this.#use?.key.id) return;
    const before = this.#use;
    this.#use = key && grant && { key, user: grant.user };
    this.#show(reason);
    void before?.db?.close();
    if (this.#use !== undefined) this.#open(this.#use).catch(this.#show);
  }

  async #open(use: Use): Promise<void> {
    const certificate = (): Promise<string> => this.#certificate(use);
    const onSignedOut = (error: Error): void => {
      if (this.#use === use) this.#end(use.key, errorOf(error)).catch(this.#show);
    };
    const opener: KeyOpener = {
      organisation: use.user.organisation,
      fileKeys: (headers) => this.#fileKeys(use, headers),
    };
    for (let pause = RETRY_MILLIS; this.#use === use; pause = Math.min(2 * pause, RETRY_MILLIS_MAX)) {
      try {
        use.db = await this.#connect(use.key, { certificate, onSignedOut }, opener);
        return this.#use === use ? this.#show() : await use.db.close();
      } catch (error) {
        // The same certificate serves again, unless the cluster has refused it.
        if (errorOf(error).code === "UNREACHABLE") delete use.given;
        this.#failed(use, error);
      }
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
  }

  /** A certificate that this tab's connection has not had: one that another tab has saved, or a new one. */
  async #certificate(use: Use): Promise<string> {
    try {
      const { certificate, user } = await this.#saved.locked(async ({ key, grant }) => {
        if (grant === undefined || key?.id !== use.key.id)
          throw new DestinyError("SIGN_IN_REFUSED", "The session has ended. Sign in again.");
        const isUsable = Date.now() - grant.receivedAt < USABLE_FRACTION * grant.validMillis;
        if (isUsable && grant.certificate !== use.given) return grant;
        const keep = (session: string) => this.#saved.write({ key, grant: { ...grant, session } });
        const renewed = await askGateway(
          { gateway: this.#gateway, key },
          "renew",
          { session: grant.session },
          keep,
        );
        await this.#saved.write({ key, grant: { ...renewed, receivedAt: Date.now() } });
        return renewed;
      });
      use.given = certificate;
      if (JSON.stringify(user) !== JSON.stringify(use.user)) use.user = user;
      if (this.#use === use && use.db !== undefined) this.#show();
      return certificate;
    } catch (error) {
      this.#failed(use, error);
      throw error;
    }
  }

  /** The gateway gets only the headers of sealed values, and the page decrypts their contents. */
  async #fileKeys({ key }: Use, bytes: readonly Uint8Array[]): Promise<KeyAnswer[]> {
    const { session = "" } = (await this.#saved.read()).grant ?? {};
    const headers = bytes.map((header) => Buffer.from(header).toString("base64"));
    const { fileKeys, outdated } = await askGateway({ gateway: this.#gateway, key }, "open", {
      session,
      headers,
    });
    return fileKeys.map((each, at) => {
      if (outdated?.includes(at)) return "outdated";
      return each === "forbidden" || each === "invalid" ? each : fromHex(each);
    });
  }

  #failed(use: Use, thrown: unknown): void {
    if (this.#use !== use) return;
    const error = errorOf(thrown);
    if (FINAL.has(error.code)) this.#end(use.key, error).catch(this.#show);
    else this.#show(error);
  }

  /** Deletes the key first, so that the browser is signed out even if nobody else can be reached. */
  async #end(key: PageKey, reason?: DestinyError): Promise<void> {
    const db = this.#use?.db;
    this.#use = undefined;
    const session = await this.#saved.locked(async (saved) => {
      // After a session has merely run out, single sign-on may begin the next one.
      const asksAgain = reason === undefined || reason.code === "REVOKED";
      if (saved.key === undefined && asksAgain) await this.#saved.write({ asksAgain });
      if (saved.key?.id !== key.id) return undefined;
      await this.#saved.write({ asksAgain });
      this.#tabs.postMessage(reason ? { code: reason.code, message: reason.message } : null);
      return saved.grant?.session;
    });
    await this.#follow(reason);
    const [inCluster, atGateway] = await Promise.allSettled([
      db?.signOut().finally(() => db.close()),
      session === undefined ? undefined : askGateway({ gateway: this.#gateway, key }, "end", { session }),
    ]);
    if (reason !== undefined) return;
    if (atGateway.status === "fulfilled" && atGateway.value?.logoutUrl)
      leaveFor(atGateway.value.logoutUrl, this.#gateway);
    if (inCluster.status === "fulfilled") return;
    const message = "This browser has deleted its key, but the cluster has not confirmed the sign-out.";
    throw new DestinyError("UNREACHABLE", message, { cause: inCluster.reason });
  }

  readonly #show = (thrown?: unknown): void => {
    const error = thrown === undefined ? undefined : errorOf(thrown);
    const use = this.#use;
    const last = this.#snapshot;
    const next: SignInSnapshot = use?.db
      ? { status: "signed-in", db: use.db, user: use.user, error }
      : { status: use ? "loading" : "signed-out", error };
    if (next.status === last.status && next.user === last.user && error?.message === last.error?.message)
      return;
    this.#snapshot = next;
    for (const listener of this.#listeners) queueMicrotask(listener);
  };
}

function demandSecureContext(): void {
  if (!web.isSecureContext)
    throw new DestinyError(
      "UNSUPPORTED",
      "Signing in needs a page that is served by HTTPS or from localhost.",
    );
}

/** Pages show the message to their users, so it is a whole sentence. */
function errorOf(thrown: unknown): DestinyError {
  const { message } = asError(thrown);
  const sentence = message.charAt(0).toUpperCase() + message.slice(1).replace(/\.?$/, ".");
  return new DestinyError(thrown instanceof DestinyError ? thrown.code : "UNSUPPORTED", sentence, {
    cause: thrown,
  });
}
