import { BoundedMap } from "@destiny/core/kernel/bounded-map";
import type { Digest, SequenceNumber } from "@destiny/core/kernel/ids";
import { checkpointStatement, executionStatement, type Preamble } from "@destiny/core/wire/statement";
import { CheckQueue } from "@destiny/crypto/bls/check-queue";
import { openBls } from "@destiny/crypto/bls/open";
import { openScheme } from "@destiny/crypto/certificates/keys";
import type { CertificateScheme } from "@destiny/crypto/certificates/scheme";
import type { ClusterDescription } from "./cluster-description.ts";

/** Proven statements that are remembered, the oldest dropped first: 200 bytes each. */
const PROVEN_MAX = 4096;

/**
 * Looks at certificates of execution, at each statement once: all requests of an entry share one, and so may all clients
 * of a process share one verifier.
 */
export class ProofVerifier {
  readonly #scheme: CertificateScheme;
  readonly #preamble: Preamble;
  readonly #proven = new BoundedMap<string, Uint8Array>(PROVEN_MAX);
  readonly #underWay = new Map<string, Promise<boolean>>();

  constructor(scheme: CertificateScheme, preamble: Preamble) {
    this.#scheme = scheme;
    this.#preamble = preamble;
  }

  /**
   * A certificate that proves the results of an entry: the given one if it holds, or one that was seen before, since a
   * statement once proven stays so. Null if there is none.
   */
  async prove(
    at: { readonly seq: SequenceNumber; readonly entry: number },
    root: Digest,
    aggregate: Uint8Array,
  ): Promise<Uint8Array | null> {
    const statement = executionStatement(this.#preamble, at, root);
    const name = nameOf(statement);
    const known = this.#proven.get(name);
    if (known !== undefined) return known;
    if (await this.#verify(`${name}${nameOf(aggregate)}`, statement, aggregate)) {
      this.#proven.set(name, aggregate);
      return aggregate;
    }
    return this.#proven.get(name) ?? null;
  }

  /** Whether the cluster certifies this state after this slot. */
  isCheckpoint(seq: SequenceNumber, root: Digest, aggregate: Uint8Array): Promise<boolean> {
    const statement = checkpointStatement(this.#preamble, seq, root);
    return this.#verify(`${nameOf(statement)}${nameOf(aggregate)}`, statement, aggregate);
  }

  /** One look for all who ask about the same at the same time. */
  #verify(name: string, statement: Uint8Array, certificate: Uint8Array): Promise<boolean> {
    const asked = this.#underWay.get(name);
    if (asked !== undefined) return asked;
    const answer = this.#look(name, { statement, certificate });
    this.#underWay.set(name, answer);
    return answer;
  }

  async #look(name: string, claim: { statement: Uint8Array; certificate: Uint8Array }): Promise<boolean> {
    try {
      const [holds] = await this.#scheme.verify([claim]);
      return holds === true;
    } finally {
      this.#underWay.delete(name);
    }
  }
}

function nameOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}

/** A verifier, and the end of its threads. */
export interface OpenProofVerifier {
  /** Null for a cluster whose replies come without certificates. */
  readonly proofs: ProofVerifier | null;
  close(): Promise<void>;
}

/**
 * Opens what a cluster's proofs are verified with: for {@link ConnectOptions.proofs}, to share among clients. `log` is
 * told if that will be slow. Throws `ConfigurationError` for keys that are none.
 */
export async function openProofVerifier(
  cluster: ClusterDescription,
  log: (line: string) => void = () => undefined,
): Promise<OpenProofVerifier> {
  if (cluster.replyScheme.kind === "plain") return { proofs: null, close: async () => undefined };
  const usesBls = cluster.replyScheme.kind !== "list";
  const backend = openBls(usesBls ? log : () => undefined);
  try {
    const scheme = await openScheme(backend, new CheckQueue(backend), cluster.replyScheme);
    return { proofs: new ProofVerifier(scheme, cluster), close: () => backend.close() };
  } catch (error) {
    await backend.close();
    throw error;
  }
}

/** Has something verified: by the verifier that is given, or by one opened for this. Null where replies come without certificates. */
export async function withProofs<T>(
  cluster: ClusterDescription,
  given: ProofVerifier | undefined,
  verify: (proofs: ProofVerifier) => Promise<T>,
): Promise<T | null> {
  if (given !== undefined) return verify(given);
  const { proofs, close } = await openProofVerifier(cluster);
  try {
    return proofs && (await verify(proofs));
  } finally {
    await close();
  }
}
