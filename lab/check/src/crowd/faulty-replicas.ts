import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import type { ClientMessage } from "@destiny/core/wire/clients/client-protocol";
import type { LinkFault } from "@destiny/simulator/network/link-end";
import type { Parcel, RuleHandle } from "@destiny/simulator/network/network";
import type { LinkedCluster } from "../links/linked-cluster.ts";
import type { CrowdPlan } from "./crowd-plan.ts";

interface Fault {
  /** What the replica changes in its notices. */
  readonly notice?: (real: Notice) => Partial<Notice>;
  /** The clients' messages that it keeps until the end of the run. */
  readonly keeps?: readonly ClientMessage["type"][];
  /** Of its messages to peers. */
  readonly delay?: Micros;
  readonly linkFault?: LinkFault;
}

const IDLE_QUEUE = { wait: 0, batchBytes: 0, isProgressing: true };

const permitAll = ({ uploadWait }: Notice): Partial<Notice> => ({
  queue: IDLE_QUEUE,
  lacks: [],
  ...(uploadWait !== undefined && { uploadWait: 0 }),
});

const BEHAVIOURS: Record<CrowdPlan["fault"], Fault> = {
  none: {},
  /** Gives no credit, and says that one will soon be free. */
  refuse: {
    keeps: ["submit"],
    notice: ({ uploadWait }) => ({
      queue: { ...IDLE_QUEUE, isContended: true },
      lacks: [],
      ...(uploadWait !== undefined && { uploadWait: 100_000 }),
    }),
  },
  /** Gives every request a credit, claims progress, and proposes none. */
  stall: { keeps: ["submit"], notice: permitAll },
  /** Welcomes clients, and then ignores them. */
  silent: { keeps: ["submit", "inquire", "assign"] },
  /** Gives every request a credit, however many wait. */
  permit: { notice: permitAll },
  delay: { delay: 900_000 },
  trickle: { linkFault: { bytesPerSecond: 8_000 } },
};

/** Makes running replicas faulty. Lifting the result lets them propose the requests that they have kept. */
export function beginFault(
  cluster: LinkedCluster,
  name: CrowdPlan["fault"],
  faulty: readonly ReplicaId[],
): RuleHandle {
  const { network, mesh } = cluster.world;
  const { notice, keeps = [], delay, linkFault } = BEHAVIOURS[name];
  const lie = (parcel: Parcel): Parcel => {
    const { from, content } = parcel;
    if (!faulty.includes(from) || !("notice" in content)) return parcel;
    const real = content.notice as Notice;
    return { ...parcel, content: { ...content, notice: { ...real, ...notice?.(real) } } };
  };
  if (notice) network.transcribe(lie);
  if (delay)
    network.meddle(({ from, to }) =>
      faulty.includes(from) && to < cluster.n ? { delays: [delay], overtakes: false } : null,
    );
  if (linkFault)
    for (const from of faulty) for (const to of cluster.others(from)) mesh?.misuse({ from, to }, linkFault);
  return network.hold(
    ({ from, to, content }) =>
      from >= cluster.n && faulty.includes(to) && keeps.includes((content as ClientMessage).type),
  );
}
