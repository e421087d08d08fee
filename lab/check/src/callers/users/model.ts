import type { Digest } from "@destiny/core/kernel/ids";
import type { ExecutedRequest } from "@destiny/core/replica/execution/executor";
import { OperationKind } from "@destiny/core/service/interface/operation";
import { decodeJson } from "@destiny/core/service/values/canonical-json";
import { isUserSession } from "@destiny/core/wire/clients/client-id";
import { decodeOutcome, type Outcome, OutcomeCode } from "@destiny/core/wire/clients/reply";
import type { Registration, UserCertificate } from "@destiny/core/wire/clients/user-certificate";
import { decodeUserOperation, type IssuerOperation } from "@destiny/core/wire/clients/user-operations";
import { userRefusalIn } from "@destiny/core/wire/clients/user-refusal";
import { demand } from "../../oracles/violation.ts";
import type { Tally } from "../../run/tally.ts";
import { describeUser, type Note, type Noted, type View } from "./service.ts";

const ISSUER_AHEAD_MILLIS = 300_000;

interface Version {
  readonly request?: string;
  readonly users: Map<Digest, string | undefined>;
  readonly notes: number;
}

/**
 * S24: which key acts for whom, restated from docs/design.md#users. The model gets the requests in the
 * order in which they end, so each command and each operation on users must have a request of its own.
 */
export class UserModel {
  /** The issuing key in force, by organisation. */
  readonly issuers: Map<string, Digest> = new Map();
  /** The agreed time. During an entry, it is the time before that entry. */
  now = 0;
  readonly #tally: Tally;
  readonly #isGenuine: (registration: Registration) => boolean;
  /** The certificate of each key. It stays here after its expiry. */
  readonly #certificates = new Map<Digest, UserCertificate>();
  /** By key: the time of issue of the last certificate, also if the key has ended. */
  readonly #issued = new Map<Digest, number>();
  readonly #signedOut = new Set<Digest>();
  /** By `organisation/user`: the earliest valid time of issue, which is infinite for a revoked user. */
  readonly #since = new Map<string, number>();
  readonly #notes = new Set<number>();
  /** The state after each request. */
  readonly #versions: Version[] = [{ users: new Map(), notes: 0 }];

  constructor(tally: Tally, isGenuine: (registration: Registration) => boolean) {
    this.#tally = tally;
    this.#isGenuine = isGenuine;
  }

  /** Undefined unless the key is valid at that time. */
  userOf(key: Digest, time: number = this.now): string | undefined {
    const found = this.#certificates.get(key);
    return found && time < found.expiresAt
      ? describeUser(found.organisation, found.user, found.roles)
      : undefined;
  }

  hasSignedOut(key: Digest): boolean {
    return this.#signedOut.has(key);
  }

  /** The versions in which the key acts for this user. */
  versionsWith(key: Digest, user: unknown): number[] {
    return this.#versions.flatMap(({ users }, version) => (users.get(key) === user ? version : []));
  }

  /** The result of the query `count` as JSON, in each version. There is none unless the key is valid, and acts for `who`. */
  countsFor(key: Digest, view: View, who?: string): (string | undefined)[] {
    return this.#versions.map(({ users, notes }) => {
      const user = users.get(key);
      if (user === undefined || user !== (who ?? user)) return undefined;
      const [organisation, , roles] = user.split(/\/| as /);
      return `"${notes} for ${{ nothing: "anybody", organisation, roles, user }[view]}"`;
    });
  }

  /** The version that a request has made. */
  versionsOf(key: Digest, timestamp: number): number[] {
    return this.#versions.flatMap(({ request }, version) => (request === key + timestamp ? version : []));
  }

  /** Called when the administrators have approved another issuing key. */
  approve(organisation: string, key: Digest): void {
    this.issuers.set(organisation, key);
    this.#end("an epoch", organisation);
  }

  /** Judges the requests that end in one entry. `after` is the agreed time after the entry. */
  execute(executed: readonly ExecutedRequest[], after: number): void {
    for (const { request, results } of executed) {
      const { client, identity: key, timestamp, operations } = request;
      for (const [index, operation] of operations.entries()) {
        const outcome = decodeOutcome(results[index] as Uint8Array);
        const isRefused = userRefusalIn(outcome) !== undefined;
        if (isUserSession(client) && isRefused && !this.userOf(key, after))
          this.#tally.add("waiting calls of ended keys");
        else this.#run({ client, key, after }, operation, outcome);
      }
      const users = new Map([...this.#certificates.keys()].map((each) => [each, this.userOf(each)]));
      this.#versions.push({ request: key + timestamp, users, notes: this.#notes.size });
    }
    for (const key of this.#certificates.keys())
      if (this.userOf(key) !== this.userOf(key, after)) this.#tally.add("keys ended by expiry");
    this.now = after;
  }

  #run(
    { client, key, after }: { client: Digest; key: Digest; after: number },
    bytes: Uint8Array,
    outcome: Outcome,
  ): void {
    insist(
      !isUserSession(client) || this.userOf(key) !== undefined,
      "a key executes after its end, or without a certificate",
    );
    // The operation has not run, because too many requests wait.
    if (
      !outcome.ok &&
      (outcome.code === OutcomeCode.Overloaded || outcome.code === OutcomeCode.ServiceFailed)
    )
      return;
    if (bytes[0] === OperationKind.Command) return this.#note(key, bytes, outcome);
    if (bytes[0] !== OperationKind.Users) return;
    const operation = decodeUserOperation(bytes);
    if (operation.type === "register") return this.#register(operation.registration, outcome, after);
    if (operation.type === "identify") return;
    if (operation.type !== "signOut") return this.#runForIssuer(key, operation, outcome);
    this.#signedOut.add(key);
    this.#certificates.delete(key);
    this.#tally.add("keys ended by sign-out");
  }

  #note(key: Digest, operation: Uint8Array, outcome: Outcome): void {
    const [, { number }] = decodeJson(operation.subarray(1)) as [string, Note];
    insist(outcome.ok, `the command of ${this.userOf(key)} is refused`);
    const { who, time } = decodeJson(outcome.result) as Noted;
    const expected = this.userOf(key, Math.max(time, this.now));
    insist(who === expected, `the service sees ${who} in the place of ${expected ?? "an expired key"}`);
    demand(!this.#notes.has(number), "S21 own answer", () => `command ${number} executes twice`);
    this.#notes.add(number);
    this.#tally.add("commands of users");
  }

  /** A registration ends with a round, so its time is the one after its entry. */
  #register(registration: Registration, outcome: Outcome, time: number): void {
    const { key, issuer, organisation, user, issuedAt, expiresAt } = registration.certificate;
    const isValid =
      this.#isGenuine(registration) &&
      this.issuers.get(organisation) === issuer &&
      !this.#signedOut.has(key) &&
      issuedAt >= (this.#since.get(`${organisation}/${user}`) ?? 0) &&
      issuedAt <= time + ISSUER_AHEAD_MILLIS &&
      time < expiresAt;
    const refusal = userRefusalIn(outcome);
    const last = this.#issued.get(key) ?? 0;
    this.#tally.add(`certificates: ${refusal ?? "accepted"}`);
    if (!outcome.ok)
      return insist(
        !isValid || issuedAt < last,
        `a valid certificate of ${organisation}/${user} is refused as ${refusal}`,
      );
    insist(isValid, `an invalid certificate of ${organisation}/${user} is accepted`);
    if (issuedAt <= last && this.userOf(key, time) !== undefined) return;
    insist(
      issuedAt >= last || !this.#certificates.has(key),
      "an older certificate follows its expired renewal",
    );
    this.#certificates.set(key, registration.certificate);
    this.#issued.set(key, issuedAt);
  }

  #runForIssuer(key: Digest, operation: IssuerOperation, { ok }: Outcome): void {
    const { type, organisation } = operation;
    const isIssuer = this.issuers.get(organisation) === key;
    insist(
      ok === isIssuer,
      `"${type}" for ${organisation} is ${ok ? "accepted from another key" : "refused"}`,
    );
    if (!ok) return;
    if (operation.type === "replace") {
      this.issuers.set(organisation, operation.key);
      if (!operation.keepsUsers) this.#end("replacement", organisation);
      return;
    }
    const name = `${organisation}/${operation.user}`;
    if (operation.type === "reinstate")
      this.#since.set(name, Math.min(operation.since, this.#since.get(name) ?? 0));
    if (type !== "revoke") return;
    this.#since.set(name, Number.POSITIVE_INFINITY);
    this.#end("revocation", organisation, operation.user);
  }

  #end(cause: string, organisation: string, user?: string): void {
    for (const [key, each] of this.#certificates) {
      if (each.organisation !== organisation || (user ?? each.user) !== each.user) continue;
      if (this.userOf(key) !== undefined) this.#tally.add(`keys ended by ${cause}`);
      this.#certificates.delete(key);
    }
  }
}

function insist(condition: boolean, message: string): asserts condition {
  demand(condition, "S24 users", () => message);
}
