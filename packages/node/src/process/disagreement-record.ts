import { ConfigurationError } from "@destiny/core/kernel/configuration-error";
import type { Difference } from "@destiny/core/replica/base/disagreement";
import { decodeKeyedCommand } from "@destiny/core/replica/state/idempotency/keyed-command";
import { OperationKind } from "@destiny/core/service/interface/operation";
import type { Service } from "@destiny/core/service/interface/service";
import { withoutVersion } from "@destiny/core/service/interface/version-tag";
import { toHex } from "@destiny/core/wire/hex";
import { unlessMalformed } from "@destiny/core/wire/reader";
import { functionNameOf } from "@destiny/runtime/determinism/output/function-name";
import { isThere, readText } from "@destiny/system/files/read-text";
import { replaceFile } from "@destiny/system/files/replace-file";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import { disagreementPath } from "../configuration/replica-files.ts";
import { toJsonText } from "../files/secret-file.ts";
import { epochOf } from "../genesis/epoch.ts";
import { memberAt } from "../live/epoch-of-status.ts";
import type { DisagreementReport, StatusReport } from "../observability/status-report.ts";

/** What the data folder keeps of a replica that has stopped because it disagrees. */
export interface DisagreementRecord {
  /** The status that the replica reports until it is mended. */
  readonly status: StatusReport & { readonly disagreement: DisagreementReport };
  /** The id of the differing call's client. Only the log shows this id. */
  readonly caller: string | null;
}

/** Makes a disagreement durable. `last` is the status of the stopped replica. */
export function recordDisagreement(
  { dataDirectory, genesis }: ReplicaConfiguration,
  { kind, seq, peers, call }: Difference,
  last: StatusReport,
  service: Service | undefined,
): DisagreementRecord {
  const disagreement = {
    kind,
    slot: epochOf(genesis).slotsBefore + seq,
    members: peers.map((peer) => memberAt(last, peer)),
    call: call && declaredNameOf(call.operation, service),
  };
  // Whatever describes the cluster would soon be out of date.
  const { time: _t, quota: _q, progress: _p, importing: _i, limit: _l, ...lasting } = last;
  const status = {
    ...lasting,
    links: [],
    peers: [],
    instances: [],
    conversions: [],
    queuedBytes: 0,
    lag: null,
    current: false,
    transfer: null,
    change: null,
    disk: null,
    checkpoint: { seq: last.checkpoint.seq, digest: null },
    disagreement,
  };
  const record = { status, caller: call && toHex(call.request.identity) };
  replaceFile(disagreementPath(dataDirectory), toJsonText(record), 0o600);
  return record;
}

/** The recorded disagreement, or null. Throws {@link ConfigurationError} if the record is damaged. */
export function readDisagreement({ dataDirectory }: ReplicaConfiguration): DisagreementRecord | null {
  const path = disagreementPath(dataDirectory);
  if (!isThere(path)) return null;
  const text = readText(path, "start the replica again");
  try {
    const record = JSON.parse(text) as DisagreementRecord;
    if (Array.isArray(record.status.disagreement.members)) return record;
  } catch {
    // All kinds of damage get the same advice.
  }
  throw new ConfigurationError(
    `this replica has disagreed with its peers, and ${path} is damaged: see destiny roll-back --help`,
  );
}

/** The called function's name, if the service declares that name. Any other text may be a client's secret. */
export function declaredNameOf(
  operation: Uint8Array,
  service: Pick<Service, "describe"> | undefined,
): string | null {
  const inner = operation[0] === OperationKind.Receipt ? operation.subarray(1) : operation;
  const isKeyed = inner[0] === OperationKind.Keyed;
  const body = isKeyed ? unlessMalformed(() => decodeKeyedCommand(inner).body) : inner.subarray(1);
  const called = body && functionNameOf(withoutVersion(body));
  const { functions = [], formerFunctions = [] } = service?.describe?.() ?? {};
  return [...functions, ...formerFunctions].find(({ name }) => name === called)?.name ?? null;
}
