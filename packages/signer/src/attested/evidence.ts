/** The name of an attested signer's evidence, beside its card. */
export const EVIDENCE_FILE = "evidence.json";
/** The name that Linux gives the reports of AMD SEV-SNP. */
export const SNP_PROVIDER = "sev_guest";

/**
 * What the kernel gave an attested signer. Nothing in the evidence is secret, or true before it is verified.
 */
export interface Evidence {
  readonly format: 1;
  readonly provider: typeof SNP_PROVIDER;
  /** The processor's report, in hex. */
  readonly report: string;
  /** The hypervisor's table of certificates, in hex. Empty if the hypervisor supplies none. */
  readonly certificates: string;
}
