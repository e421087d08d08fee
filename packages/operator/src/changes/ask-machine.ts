import type { EpochChain, EpochEvidence } from "@destiny/client/epochs/epoch-chain";
import type { MachineReport } from "@destiny/client/epochs/epoch-messages";
import { OtherCertificateError } from "@destiny/client/epochs/errors";
import { fetchEpochPage } from "@destiny/client/links/fetch-epochs";
import { present } from "@destiny/core/kernel/invariant";
import type { HostPort } from "@destiny/node/genesis/genesis";

const TIMEOUT_MILLIS = 5_000;

/** A machine's client port, and the certificate that the machine must have. */
export interface Machine {
  readonly client: HostPort;
  readonly certificate: { readonly fingerprint: string };
}

/** What came back from one machine. */
export interface Answer extends EpochEvidence {
  /** Null unless the machine has answered under its certificate. */
  readonly report: MachineReport | null;
}

/**
 * Asks a machine for its report, and for one page of the handovers after an epoch. Rejects only with the
 * signal's reason.
 */
export async function askMachine(machine: Machine, after: number, signal?: AbortSignal): Promise<Answer> {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), TIMEOUT_MILLIS);
  const stop = (): void => timeout.abort();
  signal?.throwIfAborted();
  signal?.addEventListener("abort", stop);
  const options = { after, signal: timeout.signal };
  try {
    const { fingerprint } = machine.certificate;
    const { identity, handovers, report } = await fetchEpochPage(machine.client, { ...options, fingerprint });
    return { identity, handovers, report };
  } catch (error) {
    // If the machine at this address has another certificate, ask it anyway: it may have the handover that
    // replaced the expected certificate.
    const other =
      error instanceof OtherCertificateError
        ? await fetchEpochPage(machine.client, options).catch(() => null)
        : null;
    signal?.throwIfAborted();
    const { identity, handovers = [] } = other ?? {};
    return { identity, handovers, report: null };
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", stop);
  }
}

/** Appends the valid handovers in the answers to the chain. */
export async function extendChain(chain: EpochChain, answers: readonly EpochEvidence[]): Promise<void> {
  for (const answer of answers) await chain.tryExtend(answer);
}

/**
 * Groups the reports by the value that `what` returns for them, and returns one report of each group that has
 * at least `count` reports. The largest group comes first.
 */
export function agreeingReports(
  reports: readonly MachineReport[],
  count: number,
  what: (report: MachineReport) => unknown,
): MachineReport[] {
  const groups = new Map<string, MachineReport[]>();
  for (const report of reports) {
    const text = JSON.stringify(what(report));
    groups.set(text, [...(groups.get(text) ?? []), report]);
  }
  return [...groups.values()]
    .filter(({ length }) => length >= count)
    .sort((one, other) => other.length - one.length)
    .map(([first]) => present(first, "a group has a report"));
}
