import type { ClusterDescription } from "@destiny/client/cluster-description";
import {
  checkReceipt,
  InvalidReceiptError,
  type Receipt,
  toReceipt,
  type VerifiedReceipt,
} from "@destiny/client/evidence/receipt";
import type { VerifiedReply, VouchedRead } from "@destiny/client/proofs/verified-reply";
import type { ReceiptOption } from "@destiny/client/session/requests/receipt-option";
import { checkOptionNames } from "@destiny/core/kernel/options";
import { routeOf } from "@destiny/core/service/versions/routes";
import type { ServiceVersion } from "@destiny/core/service/versions/versions";
import { badArgument, DestinyError } from "./errors.ts";

const NEEDS_PROOFS =
  "this cluster answers without certificates, so it issues no receipts: create a cluster without --replies plain. Nothing was sent";
const TOO_LATE =
  "withReceipt() came after the call was sent: call it before any await, as in await db.put(key, value).withReceipt()";

/** The cluster that a call goes to. */
export interface ReceiptIssuer {
  /** The cluster's identity in hexadecimal. */
  readonly id: string;
  /** Whether its replies have certificates. */
  readonly proves: boolean;
  /** As `Client.withLineage`. */
  withLineage?(reply: VerifiedReply): Promise<VerifiedReply>;
  /** As `Client.withVouches`. */
  withVouches?(reply: VerifiedReply, read: VouchedRead): Promise<VerifiedReply>;
}

/** Whether a call is to have a receipt, and the reply from which the receipt is made. */
export class ReceiptOrder implements ReceiptOption {
  isWanted = false;
  isSent = false;
  needsSlot = false;
  needsProof = false;
  refusal: Error | undefined = undefined;
  /** The operation and its reply, once the call has its outcome. */
  answered: { readonly operation: Uint8Array; readonly reply: VerifiedReply } | undefined = undefined;
  /** Undefined if the transport makes no receipts. */
  readonly #cluster: ReceiptIssuer | undefined;

  constructor(cluster: ReceiptIssuer | undefined) {
    this.#cluster = cluster;
  }

  /** The receipt of the call that settles with `answer`. */
  async receipt(answer: Promise<unknown>): Promise<Receipt> {
    if (this.isSent && !this.isWanted) throw await tooLate(answer);
    this.isWanted = true;
    if (this.#cluster?.proves === false) this.refusal = new DestinyError("NO_PROOF", NEEDS_PROOFS);
    await answer.catch((error: unknown) => {
      if (this.answered === undefined) throw error;
    });
    const { operation, reply } = this.answered ?? {};
    const outcome = reply?.outcomes[0];
    if (this.#cluster && operation && reply && outcome?.stamp)
      return toReceipt(this.#cluster.id, operation, (await this.#cluster.withLineage?.(reply)) ?? reply);
    if (outcome?.ok !== false)
      throw new DestinyError("NO_RECEIPT", "this connection makes no receipts", { mayHaveExecuted: true });
    const reason = outcome.text ?? "the replicas have not stamped the call";
    throw new DestinyError("NO_RECEIPT", `${reason}. The call has not executed`);
  }
}

/** Waits for the end of the call, in order to say whether the call has executed. */
async function tooLate(answer: Promise<unknown>): Promise<DestinyError> {
  try {
    await answer;
    const message = `${TOO_LATE}. The call has executed, without a receipt`;
    return new DestinyError("NO_RECEIPT", message, { mayHaveExecuted: true });
  } catch (cause) {
    const mayHaveExecuted = !(cause instanceof DestinyError) || cause.mayHaveExecuted;
    const fate = mayHaveExecuted ? "may have executed" : "has changed nothing";
    return new DestinyError("NO_RECEIPT", `${TOO_LATE}. The call has failed, and ${fate}`, {
      cause,
      mayHaveExecuted,
    });
  }
}

/** Options of `verifyReceipt`. */
export interface ReceiptOptions {
  /**
   * The definition by which the caller reads the receipt. A receipt of a version whose call differs is
   * refused with `OTHER_VERSION`.
   */
  readonly service?: ServiceVersion | undefined;
}

/** What a receipt proves. Rejects with a {@link DestinyError} that names what is wrong with the receipt. */
export async function openReceipt(
  receipt: unknown,
  cluster: ClusterDescription,
  options: ReceiptOptions = {},
): Promise<VerifiedReceipt> {
  checkOptionNames(options, { service: true }, badArgument);
  return checkVersion(await checkReceipt(receipt, cluster).catch(rethrowInvalid), options);
}

/** Throws the error of an invalid receipt as users see it. */
export function rethrowInvalid(error: unknown): never {
  if (!(error instanceof InvalidReceiptError)) throw error;
  throw new DestinyError("BAD_RECEIPT", error.message, { cause: error });
}

function checkVersion(receipt: VerifiedReceipt, { service }: ReceiptOptions): VerifiedReceipt {
  if (service === undefined) return receipt;
  const { contract } = Object(service) as ServiceVersion;
  const { version, name } = receipt;
  if (contract === undefined) throw badArgument("service must be what defineService returns");
  if (version === undefined || routeOf(contract, "calls", version, name)?.steps.length === 0) return receipt;
  throw new DestinyError(
    "OTHER_VERSION",
    `the receipt is valid, but its call is of version ${version}, not of version ${contract.version} of ${contract.name}: read it with that version`,
    { versions: { client: contract.version, service: version } },
  );
}
