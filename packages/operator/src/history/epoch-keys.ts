import { ProofVerifier } from "@destiny/client/proof-verifier";
import { present } from "@destiny/core/kernel/invariant";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import type { Check } from "@destiny/core/wire/check";
import type { Verdicts } from "@destiny/core/wire/verdicts";
import type { BlsBackend } from "@destiny/crypto/bls/backend";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { openScheme } from "@destiny/crypto/certificates/keys";
import type { CertificateScheme } from "@destiny/crypto/certificates/scheme";
import { SignatureVerifier } from "@destiny/crypto/signatures/verifier";
import { encodeSpan } from "@destiny/node/host/history/questions";
import { type KeysAndVerifier, openVerifier } from "@destiny/node/host/setup/from-genesis";
import type { HistoryEpochs } from "./history-epochs.ts";
import type { Page } from "./page-files.ts";

/**
 * Verifies pages and clients' signatures under the keys of a history's epochs, which it opens when they are
 * needed.
 */
export class EpochKeys {
  readonly #epochs: HistoryEpochs;
  readonly #backend: BlsBackend;
  readonly #signatures = new SignatureVerifier();
  readonly #verifiersByEpoch = new Map<number, KeysAndVerifier>();
  readonly #schemesByEpoch = new Map<number, CertificateScheme>();

  /** `log` gets a warning if verification will be slow. */
  constructor(epochs: HistoryEpochs, log: (line: string) => void = () => undefined) {
    this.#epochs = epochs;
    const usesBls = epochs.all.some(({ schemes }) => schemes.replies.kind !== "list");
    this.#backend = openBls(usesBls ? log : () => undefined);
  }

  /** Whether f + 1 members of an epoch that may vouch for the page have signed it. */
  isCertified(page: Page): Promise<boolean> {
    return this.#epochs.isVouched(page, async (epoch) => {
      const proofs = new ProofVerifier(await this.#schemeOf(epoch), this.#epochs.keysOf(epoch));
      return proofs.isRead(ReadTopic.History, { ...page, question: encodeSpan(page) });
    });
  }

  /** Verifies clients' signatures as the replicas of an epoch did, and returns the verdicts. */
  async verify(epoch: number, checks: readonly Check[]): Promise<Verdicts> {
    const { verifier } = await this.#open(epoch);
    return verifier.verifyClients(checks);
  }

  async close(): Promise<void> {
    await this.#backend.close();
  }

  async #schemeOf(epoch: number): Promise<CertificateScheme> {
    const { replyScheme, handoverScheme } = this.#epochs.keysOf(epoch);
    const keys = present(replyScheme.kind === "plain" ? handoverScheme : replyScheme, "keys for replies");
    const scheme =
      this.#schemesByEpoch.get(epoch) ??
      (await openScheme(this.#backend, new CheckQueue(this.#backend), keys));
    this.#schemesByEpoch.set(epoch, scheme);
    return scheme;
  }

  async #open(epoch: number): Promise<KeysAndVerifier> {
    const keys =
      this.#verifiersByEpoch.get(epoch) ??
      (await openVerifier(this.#epochs.at(epoch), this.#backend, this.#signatures));
    this.#verifiersByEpoch.set(epoch, keys);
    return keys;
  }
}
