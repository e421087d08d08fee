import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { BearerToken } from "@destiny/gateway/http/bearer-token";
import { ownerOf } from "@destiny/gateway/idempotency/identities";
import { openLog } from "@destiny/node/observability/logger";
import { StandaloneGateway } from "@destiny/node/process/gateway/standalone-gateway";
import type { LocalCluster } from "@destiny/operator/local/local-cluster";
import { readCertificateFile } from "../users/certificate-file.ts";
import type { ForwardTarget } from "./forward.ts";
import type { PageCaller } from "./page-caller.ts";

const TOKEN_BYTES = 32;
const DEADLINE_MILLIS = 30_000;
const REQUESTS_MAX = 64;

/** A running gateway, and how to reach it. */
export interface PageGateway extends ForwardTarget {
  close(): Promise<void>;
}

/**
 * Opens the gateway for the calls and events of the live page. A replica's gateway would not do: its key ends with the
 * replica, and takes along what the service keeps for that caller. Only this process knows the token.
 */
export async function openPageGateway(cluster: LocalCluster, caller: PageCaller): Promise<PageGateway> {
  const { seed } = caller;
  const certificate = caller.certificate && readCertificateFile(caller.certificate);
  const token = randomBytes(TOKEN_BYTES).toString("hex");
  const gateway = await StandaloneGateway.open({
    client: { cluster: cluster.description, seed, ...(certificate && { certificate }) },
    listen: { host: "127.0.0.1", port: 0 },
    token: new BearerToken(token),
    origins: [],
    // The page sends no idempotency keys, so there is never such a journal.
    idempotency: { owner: ownerOf(seed, join(cluster.directory, "page.idempotency")) },
    deadlineMillis: DEADLINE_MILLIS,
    requestsMax: REQUESTS_MAX,
    logger: openLog({ level: "error" }).logger,
  });
  return { url: `http://127.0.0.1:${gateway.port}`, token, close: () => gateway.close() };
}
