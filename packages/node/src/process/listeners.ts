import type { StatusBackend } from "@destiny/gateway/backend/backend";
import { refusalLog } from "@destiny/gateway/http/refusal-log";
import { type GatewayOptions, HttpGateway, REQUEST_TIMEOUT_MILLIS } from "@destiny/gateway/http-gateway";
import { statusRoute } from "@destiny/gateway/status-routes";
import { replicaRoom } from "../configuration/open-files.ts";
import type { ReplicaConfiguration } from "../configuration/replica-configuration.ts";
import type { GenesisReplica } from "../genesis/genesis.ts";
import { type Log, partLog } from "../observability/logger.ts";

/** What a machine's HTTP listeners need of its configuration. */
export interface ListenerSettings extends Pick<ReplicaConfiguration, "listen" | "limits" | "hostNames"> {
  readonly self: Pick<GenesisReplica, "client" | "http" | "status">;
}

/** The options that the gateway and the status listener share. */
export function httpOptionsOf(
  { limits, hostNames, self }: ListenerSettings,
  port: "http" | "status",
): Pick<GatewayOptions, "limits" | "hostNames" | "genesisNames"> {
  return {
    limits: {
      connectionsMax: Math.min(limits.httpConnectionsMax, replicaRoom(limits.clientConnectionsMax)[port]),
      commandsMax: limits.httpCommandsMax,
      requestTimeoutMillis: REQUEST_TIMEOUT_MILLIS,
    },
    hostNames,
    genesisNames: [self.client, self.http, self.status].flatMap((address) => address?.host ?? []),
  };
}

/** Opens the read-only status listener, which allows monitoring without write access. */
export async function openStatusListener(
  settings: ListenerSettings,
  backend: StatusBackend,
  log: Log,
): Promise<HttpGateway | undefined> {
  if (settings.listen.status === null) return undefined;
  const logger = partLog(log.logger, "status");
  return HttpGateway.open({
    ...httpOptionsOf(settings, "status"),
    refused: refusalLog(logger),
    listen: settings.listen.status,
    setting: "listen.status",
    answer: (request) => statusRoute(request, backend),
    origins: [],
    answered: () => undefined,
    unexpected: (err) => logger.error({ err }, "unexpected"),
  });
}

/** An HTTP listener that stays open from one epoch to the next, unless the machine moves. */
export class MovingListener {
  readonly #settingName: "http" | "status";
  #listener: HttpGateway | undefined;
  #addressKey: string | undefined;

  constructor(field: "http" | "status") {
    this.#settingName = field;
  }

  /**
   * Opens the listener, or reopens it if its address or its host names have changed. Returns its port;
   * undefined if the machine has no such listener.
   */
  async follow(
    settings: ListenerSettings,
    open: () => Promise<HttpGateway | undefined>,
  ): Promise<number | undefined> {
    const place = JSON.stringify([
      settings.listen[this.#settingName],
      httpOptionsOf(settings, this.#settingName).genesisNames,
    ]);
    if (place !== this.#addressKey) {
      await this.close();
      this.#listener = await open();
      this.#addressKey = place;
    }
    return this.#listener?.port;
  }

  async close(): Promise<void> {
    const listener = this.#listener;
    this.#listener = undefined;
    await listener?.close();
  }
}
