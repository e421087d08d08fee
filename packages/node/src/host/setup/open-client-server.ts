import type { Digest } from "@destiny/core/kernel/ids";
import type { Driven } from "@destiny/core/replica/machine/driven";
import type { Replica } from "@destiny/core/replica/replica";
import { isAdmitted, isTrustedReader } from "@destiny/core/replica/state/clients/client-policy";
import { toHex } from "@destiny/core/wire/hex";
import { fromDigest } from "@destiny/core/wire/reader";
import type { HostLog } from "@destiny/system/host-log";
import { andThen } from "@destiny/system/time/maybe-promise";
import { clientsAndRelaysRoom, handshakesWithin, replicaRoom } from "../../configuration/open-files.ts";
import type { ReplicaConfiguration } from "../../configuration/replica-configuration.ts";
import { ClientPort } from "../../transport/clients/client-port.ts";
import { ClientServer } from "../../transport/clients/client-server.ts";

import type {
  ClientPortOptions,
  ClientServerOptions,
  ExportHandler,
} from "../../transport/clients/options.ts";
import { DEFAULT_CLIENT_LIMITS } from "../../transport/clients/options.ts";

import type { Refusals } from "../driver/refusals.ts";
import type { ReplicaDriver } from "../driver/replica-driver.ts";
import { clientPolicyOf } from "./from-genesis.ts";

/** The most keys of old libraries that are logged in one epoch. */
const LOGGED_KEYS_MAX = 256;

type Reporter = Pick<Refusals, "report">;

/** Opens the port for clients, which answers questions about epochs in every role. */
export function openClientPort(
  configuration: ReplicaConfiguration,
  servers: Pick<ClientPortOptions, "epochs" | "backfill" | "transfers">,
  refusals: Reporter,
): Promise<ClientPort> {
  return ClientPort.open({ ...portOptionsOf(configuration, refusals), ...servers });
}

interface ClientServerParts {
  readonly driver: ReplicaDriver<Driven>;
  /** The replica that the driver drives. */
  readonly replica: Replica;
  readonly port: ClientPort;
  readonly refusals: Reporter;
  readonly exports: ExportHandler;
  readonly log: HostLog;
  readonly plainReplies: ClientServerOptions["plainReplies"];
  readonly users: ClientServerOptions["users"];
}

/** Begins to serve the clients of one epoch. */
export function openClientServer(
  configuration: ReplicaConfiguration,
  { driver, replica, port, refusals, exports, log, plainReplies, users }: ClientServerParts,
): Promise<ClientServer> {
  const clientPolicy = clientPolicyOf(configuration.genesis);
  return ClientServer.open(
    {
      ...portOptionsOf(configuration, refusals),
      replica: configuration.id,
      cluster: configuration.preamble.cluster,
      coordinatorOf: (client) => replica.coordinatorOf(client),
      noticeFor: (client) => replica.notices.of(client),
      latestOf: (client) => replica.notices.latestOf(client),
      onLeft: (client) => replica.gate.forget(client),
      callerOf: (key) => replica.userState.users?.callerOf(key) ?? key,
      onInquire: (inquiry) => driver.inquire(inquiry),
      admits: (client) => isAdmitted(clientPolicy, client) || isTrustedReader(clientPolicy, client),
      isHistoryClosed: clientPolicy.history?.isClosed,
      admitsAnyone: clientPolicy.type !== "list",
      plainReplies,
      users,
      refusesOldClients: configuration.refuseOldClients,
      onOldClient: oldClientLogger(log),
      onSubmit: (request, from) =>
        andThen(driver.submit(request), (isSigned) => {
          if (isSigned) from.prove();
          else from.reject?.();
        }),
      onAssign: async (assign, from) => {
        if (await driver.reassign(assign)) from.prove();
      },
      reads: driver.reads,
      exports,
    },
    port,
  );
}

function oldClientLogger(log: HostLog): (key: Digest, address: string) => void {
  const logged = new Set<Digest>();
  return (key, address) => {
    if (logged.has(key) || logged.size >= LOGGED_KEYS_MAX) return;
    logged.add(key);
    log("warn", "a client of version 0.5.0 or older does not prove its key: upgrade it", {
      key: toHex(fromDigest(key)),
      address,
    });
  };
}

function portOptionsOf(configuration: ReplicaConfiguration, refusals: Reporter): ClientPortOptions {
  const { genesis, self, listen, limits, tlsKeyPem } = configuration;
  const room = replicaRoom(limits.clientConnectionsMax);
  return {
    listen: listen.client,
    certPem: self.certificate.pem,
    keyPem: tlsKeyPem,
    limits: {
      connectionsMax: clientsAndRelaysRoom(configuration).clients,
      ...handshakesWithin(room.clientHandshakes, DEFAULT_CLIENT_LIMITS),
      rememberedRequestsMax: 4 * genesis.parameters.pipeline,
      backlogBytesMax: limits.clientBacklogBytesMax,
    },
    report: (fault) => refusals.report(undefined, `client-${fault}`),
  };
}
