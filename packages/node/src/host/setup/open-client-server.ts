import { OLD_LIBRARY } from "@destiny/client/links/client-protocols";
import type { Driven } from "@destiny/core/replica/machine/driven";
import type { Replica } from "@destiny/core/replica/replica";
import { isAdmitted } from "@destiny/core/replica/state/clients/client-policy";
import { identityOf } from "@destiny/core/wire/clients/client-id";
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
import { clientPolicyOf, trustedKeysOf } from "./from-genesis.ts";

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
  readonly users: ClientServerOptions["users"];
}

/** Begins to serve the clients of one epoch. */
export function openClientServer(
  configuration: ReplicaConfiguration,
  { driver, replica, port, refusals, exports, users }: ClientServerParts,
): ClientServer {
  const clientPolicy = clientPolicyOf(configuration.genesis);
  // Administrators ask about failures, whoever may read the history.
  const trustedKeys = trustedKeysOf(configuration.genesis);
  return new ClientServer(
    {
      ...portOptionsOf(configuration, refusals),
      replica: configuration.id,
      cluster: configuration.preamble.cluster,
      coordinatorOf: (client) => replica.coordinatorOf(client),
      noticeFor: (client) => replica.notices.of(client),
      latestOf: (client) => replica.notices.latestOf(client),
      onLeft: (client) => replica.admissionControl.forget(client),
      callerOf: (key) => replica.userState.users.callerOf(key),
      onInquire: (inquiry) => driver.inquire(inquiry),
      admits: (client) => isAdmitted(clientPolicy, client) || trustedKeys.has(identityOf(client)),
      admitsAnyone: clientPolicy.type !== "list",
      users,
      onSubmit: (request) => driver.submit(request),
      onAssign: async (assign) => void (await driver.reassign(assign)),
      reads: driver.reads,
      exports,
    },
    port,
  );
}

function portOptionsOf(
  configuration: ReplicaConfiguration,
  refusals: Reporter,
): Omit<ClientPortOptions, "epochs"> {
  const { self, listen, limits, tlsKeyPem } = configuration;
  const room = replicaRoom(limits.clientConnectionsMax);
  return {
    listen: listen.client,
    certPem: self.certificate.pem,
    keyPem: tlsKeyPem,
    limits: {
      connectionsMax: clientsAndRelaysRoom(configuration).clients,
      ...handshakesWithin(room.clientHandshakes, DEFAULT_CLIENT_LIMITS),
      backlogBytesMax: limits.clientBacklogBytesMax,
    },
    report: (fault) =>
      refusals.report(
        undefined,
        `client-${fault}`,
        fault === "old-library" ? `a client's ${OLD_LIBRARY}` : undefined,
      ),
  };
}
