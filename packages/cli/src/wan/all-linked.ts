import type { Genesis } from "@destiny/node/genesis/genesis";
import { fetchStatuses } from "../cluster/statuses.ts";
import { Failure } from "../output/failure.ts";
import { pause } from "../output/interruption.ts";

const LOOK_MILLIS = 200;
const LINKING_SECONDS_MAX = 60;

/** Waits until every replica has links to all others. A link takes several round trips, and a message that is sent before is lost. */
export async function allLinked(genesis: Genesis, signal: AbortSignal): Promise<void> {
  const end = performance.now() + LINKING_SECONDS_MAX * 1_000;
  const peers = genesis.replicas.length - 1;
  while (!(await fetchStatuses(genesis)).every((status) => status?.links.length === peers)) {
    if (performance.now() > end) {
      throw new Failure(
        `the replicas have not linked in ${LINKING_SECONDS_MAX} s: a handshake must end within 5 s, so round trips must be below 2 s`,
      );
    }
    await pause(LOOK_MILLIS, signal);
    signal.throwIfAborted();
  }
}
