import type { Digest } from "../../../kernel/ids.ts";
import type { WorkMeter } from "../../../service/values/work.ts";
import { type Outcome, OutcomeCode } from "../../../wire/clients/reply.ts";
import {
  type Registration,
  statementOfCertificate,
  statementOfConsent,
  type UserCertificate,
} from "../../../wire/clients/user-certificate.ts";
import { userIdOf } from "../../../wire/clients/user-id.ts";
import {
  decodeUserOperation,
  encodeIssuerStatus,
  encodeKeyHolder,
  type IssuerOperation,
} from "../../../wire/clients/user-operations.ts";
import { outcomeOfUserRefusal, USER_LIMITS, type UserRefusal } from "../../../wire/clients/user-refusal.ts";
import { unlessMalformed } from "../../../wire/reader.ts";
import { REPLACED_SESSIONS_MAX } from "../clients/client-eviction.ts";
import { mentions } from "../clients/client-policy.ts";
import { EXPIRY_MILLIS } from "./certified-keys.ts";
import { type Organisation, REVOKED } from "./organisations.ts";
import type { UserTable, UserTableOptions } from "./user-table.ts";

const DONE: Outcome = { ok: true, result: new Uint8Array(0) };
/** The units of work for the two signatures of a registration, and for ending one key. */
const USER_WORK = { registration: 250, ending: 16 } as const;

/** Who asks for an operation, and when. */
interface UserCall {
  /** The key that has signed the request. */
  readonly key: Digest;
  /** The time of a round that began after the request was ordered; null if there is none yet. */
  readonly time: number | null | string;
  readonly work: WorkMeter;
}

/** Checks and executes the operations on a {@link UserTable}. */
export class UserRunner {
  readonly #table: UserTable;
  readonly #options: UserTableOptions;

  constructor(table: UserTable, options: UserTableOptions) {
    this.#table = table;
    this.#options = options;
  }

  /** Returns null if the operation must wait for the agreed time. */
  run(bytes: Uint8Array, call: UserCall): Outcome | null {
    const operation = unlessMalformed(() => decodeUserOperation(bytes));
    if (operation === null) return { ok: false, code: OutcomeCode.Malformed };
    if (operation.type === "register") return this.#register(operation.registration, call);
    if (operation.type === "identify") return this.#identify(operation.key, call.key);
    if (operation.type !== "signOut") return this.#runForIssuer(operation, call);
    const record = this.#table.keys.get(call.key);
    if (record === undefined) return outcomeOfUserRefusal("not-registered");
    this.#table.end([record], "signed-out");
    return DONE;
  }

  /** Whether the key is valid with this certificate's user, and with no older certificate. */
  isRegistered({ key, organisation, user, issuedAt }: UserCertificate): boolean {
    const record = this.#table.keys.get(key);
    if (record?.user.organisation !== organisation || record.user.user !== user) return false;
    return record.issuedAt >= issuedAt && this.#table.refusalOfKey(key) === null;
  }

  /** Why a registration would be refused at this time; null if it would be accepted. Changes nothing. */
  refusalOf(registration: Registration, now: number): UserRefusal | null {
    const { certificate } = registration;
    const organisation = this.#table.organisations.find(certificate.organisation, certificate.issuer);
    const forgery = this.forgeryOf(registration);
    if (forgery !== null) return forgery;
    if (typeof organisation === "string") return organisation;
    const caller = userIdOf(certificate.organisation, certificate.user, this.#options.hash);
    const since = this.#table.organisations.validSince(caller) ?? 0;
    if (certificate.issuedAt < since) return since === REVOKED ? "revoked" : "before-reinstatement";
    return (
      refusalOfTimes(certificate, now) ??
      this.#refusalOfDeleted(certificate, caller) ??
      this.#refusalOfKey(certificate, caller, organisation)
    );
  }

  /** Why the two keys that a registration names have not signed it for this cluster; null if they have. */
  forgeryOf({ certificate, consent }: Registration): UserRefusal | null {
    const { issuers } = this.#options.clientPolicy;
    const { cluster, issuer, key, signature } = certificate;
    if (issuers === undefined) return "unknown-organisation";
    if (cluster !== issuers.cluster) return "other-cluster";
    if (!issuers.verify(issuer, statementOfCertificate(certificate), signature)) return "bad-signature";
    return issuers.verify(key, statementOfConsent(certificate), consent) ? null : "other-key";
  }

  #refusalOfKey({ key, issuedAt }: UserCertificate, caller: Digest, owner: Organisation): UserRefusal | null {
    const { id, approval } = owner;
    const { keys } = this.#table;
    const record = keys.get(key);
    if (mentions(this.#options.clientPolicy, key) || owner.keys.includes(key)) return "key-in-use";
    if (record === undefined ? this.#table.hasCalled(key) : record.caller !== caller) return "key-in-use";
    if (record?.ending === "signed-out") return "signed-out";
    // Anybody can submit an old registration again, and that must not bring back the roles that a renewal took.
    if (record && issuedAt < record.issuedAt && this.#table.refusalOfKey(key) === "expired") return "expired";
    if (record?.approval === approval) return null;
    if (keys.countOf(caller, approval) >= USER_LIMITS.keysPerUserMax) return "too-many-user-keys";
    return keys.countOf(id, approval) >= USER_LIMITS.keysMax ? "too-many-keys" : null;
  }

  #refusalOfDeleted({ key, issuedAt }: UserCertificate, caller: Digest): UserRefusal | null | undefined {
    const { keys, signedOut } = this.#table;
    return keys.get(key) === undefined ? signedOut?.refusalOf(key, caller, issuedAt) : null;
  }

  #register(registration: Registration, { time, work }: UserCall): Outcome | null {
    if (time === null) return null;
    if (typeof time === "string") return { ok: false, code: OutcomeCode.Overloaded };
    work.units += USER_WORK.registration;
    const refusal = this.refusalOf(registration, time);
    if (refusal !== null) return outcomeOfUserRefusal(refusal);
    if (this.isRegistered(registration.certificate)) return DONE;

    const { key, issuer, organisation, user, roles, issuedAt, expiresAt } = registration.certificate;
    const { organisations, keys } = this.#table;
    const owner = organisations.find(organisation, issuer) as Organisation;
    // A later epoch compares its approved key with the stored one.
    if (keys.validCountOf(owner.id) === 0) organisations.put(owner);
    this.#table.register({
      key,
      issuedAt,
      expiresAt,
      approval: owner.approval,
      ending: null,
      caller: userIdOf(organisation, user, this.#options.hash),
      user: Object.freeze({ organisation, user, roles }),
      lastExpiry: Math.max(expiresAt, keys.get(key)?.lastExpiry ?? 0),
      due: Math.ceil(expiresAt / EXPIRY_MILLIS) * EXPIRY_MILLIS,
    });
    return DONE;
  }

  /** A key of another organisation gets the same answer as an unknown one. */
  #identify(key: Digest, asker: Digest): Outcome {
    const { clientPolicy } = this.#options;
    const { keys } = this.#table;
    const name = keys.get(asker)?.user.organisation ?? clientPolicy.names?.get(asker) ?? null;
    const user = keys.get(key)?.user;
    if (key !== asker && user?.organisation !== name) return outcomeOfUserRefusal("not-registered");
    const refusal = this.#table.refusalOfKey(key);
    return refusal ? outcomeOfUserRefusal(refusal) : { ok: true, result: encodeKeyHolder(user ?? name) };
  }

  #runForIssuer(operation: IssuerOperation, { key, work }: UserCall): Outcome {
    const { organisations, keys } = this.#table;
    const organisation = organisations.find(operation.organisation, key);
    if (typeof organisation === "string") return outcomeOfUserRefusal(organisation);
    const user = operation.type === "replace" ? undefined : operation.user;
    const id = user === undefined ? organisation.id : userIdOf(organisation.name, user, this.#options.hash);
    const isRevoked = organisations.validSince(id) === REVOKED;
    const before = { keys: keys.validCountOf(id), isRevoked, revokedUsers: organisation.revokedUsers };
    const refusal = this.#change(operation, organisation, id);
    work.units += USER_WORK.ending * (1 + before.keys - keys.validCountOf(id));
    return refusal === null
      ? { ok: true, result: encodeIssuerStatus(before) }
      : outcomeOfUserRefusal(refusal);
  }

  #change(operation: IssuerOperation, organisation: Organisation, userId: Digest): UserRefusal | null {
    const { organisations, keys } = this.#table;
    if (operation.type === "replace") return this.#replace(organisation, operation.key, operation.keepsUsers);
    if (operation.type === "reinstate") organisations.reinstate(organisation, userId, operation.since);
    if (operation.type !== "revoke") return null;
    if (!organisations.revoke(organisation, userId)) return "too-many-changes";
    this.#table.end(keys.validOf(userId), "revoked");
    return null;
  }

  #replace(organisation: Organisation, key: Digest, keepsUsers: boolean): UserRefusal | null {
    const { organisations, keys } = this.#table;
    if (organisation.keys.includes(key) || keys.get(key) !== undefined) return "key-in-use";
    if (organisation.keys.length > USER_LIMITS.replacementsMax) return "too-many-changes";
    organisations.put({ ...organisation, keys: [...organisation.keys, key] });
    const replaced = organisation.keys.at(-1) as Digest;
    if (this.#table.isRetired(replaced))
      this.#options.clients.sessions.limitKey(replaced, REPLACED_SESSIONS_MAX);
    this.#table.onEnded(replaced);
    if (!keepsUsers) this.#table.end(keys.validOf(organisation.id), "replaced-issuer");
    return null;
  }
}

function refusalOfTimes({ issuedAt, expiresAt }: UserCertificate, now: number): UserRefusal | null {
  if (expiresAt <= now) return "expired";
  if (issuedAt > now + USER_LIMITS.issuerAheadMillisMax) return "not-yet-valid";
  return expiresAt - issuedAt > USER_LIMITS.validMillisMax ? "valid-too-long" : null;
}
