import { randomBytes, randomInt } from "node:crypto";
import type { Micros, ReplicaId } from "@destiny/core/kernel/ids";
import type { ClientId } from "@destiny/core/wire/clients/client-id";
import type { Notice } from "@destiny/core/wire/clients/client-link";
import type { Channel } from "@destiny/core/wire/clients/signed-hello";
import { openEd25519, SEED_BYTES } from "@destiny/crypto/signatures/ed25519";
import { andThen } from "@destiny/system/time/maybe-promise";
import type { ClusterDescription } from "../cluster-description.ts";
import { drawClientId } from "../links/client-identity.ts";
import { hellosOf } from "../links/hellos.ts";
import { type Link, LinkPool } from "../links/link-pool.ts";
import { SharedLinks } from "../links/shared-links.ts";
import { BUSY_MILLIS, MILLIS } from "../ranking/durations.ts";
import type { Ranking } from "../ranking/ranking.ts";
import type { ClientKey } from "../users/client-key.ts";
import { ProbeHellos } from "./probe-hellos.ts";

/** Maximum number of replicas that are probed. A larger cluster is sampled at evenly spaced ids. */
const PROBED_REPLICAS_MAX = 32;
/** Number of measurements in which a replica must be nearer than the coordinator. */
const MEASUREMENTS_BEFORE_MOVE = 3;
/**
 * Mean interval between later searches. The nearest replica may have been down, or the client may have left that
 * replica for another reason.
 */
const SEEK_AGAIN_MILLIS = 600_000;

/** The clients of one process take the buckets in turn. */
let lastBucket: number | undefined;

interface Search {
  readonly key: ClientKey;
  readonly prefer: (replica: ReplicaId) => void;
  readonly signal: AbortSignal;
  readonly isPlaced: boolean;
  readonly links: Pick<SharedLinks, "sentCount">;
}

interface LocatedClient {
  readonly cluster: ClusterDescription;
  readonly coordinator: ReplicaId | null;
  readonly ranking: Ranking;
}

/**
 * Calls `prefer` with the nearest replica shortly after the start, unless the client `isPlaced` there, and
 * later with any replica that is clearly nearer than the client's coordinator. Stops when the signal aborts.
 * A search costs every replica a handshake, so a client that is idle or has a near coordinator makes none.
 */
export function keepNearest(client: LocatedClient, { key, prefer, signal, isPlaced, links }: Search): void {
  let sentBefore = links.sentCount;
  const findFirst = async ({ cluster, ranking }: LocatedClient): Promise<ReplicaId | undefined> => {
    const probe = await probeNearest({ cluster, key, signal, pool: new LinkPool(cluster) });
    probe?.link?.close();
    probe?.distances.passTo(ranking);
    return probe?.replica;
  };
  const findLater: typeof findFirst = async ({ cluster, coordinator, ranking }) => {
    const isIdle = links.sentCount === sentBefore;
    sentBefore = links.sentCount;
    if (isIdle || coordinator === null || !isLonger(ranking.roundTrip(coordinator), 0)) return undefined;
    return findNearer(cluster, key, coordinator, signal);
  };
  const seek = async (find: typeof findFirst): Promise<void> => {
    const { cluster } = client;
    const found = await find(client);
    if (signal.aborted) return;
    if (found !== undefined && cluster === client.cluster) prefer(found);
    timer = seekLater();
  };
  const seekLater = (): NodeJS.Timeout =>
    setTimeout(() => void seek(findLater), SEEK_AGAIN_MILLIS * (0.5 + Math.random())).unref();
  let timer = isPlaced ? seekLater() : setTimeout(() => void seek(findFirst), MILLIS.timeout).unref();
  signal.addEventListener("abort", () => clearTimeout(timer), { once: true });
}

/** Probes the replicas and chooses a coordinator with {@link chooseFrom}. Undefined if no replica answers. */
export async function drawNearest(
  cluster: ClusterDescription,
  signal: AbortSignal,
  key: ClientKey = openEd25519().keyFromSeed(randomBytes(SEED_BYTES)),
): Promise<ReplicaId | undefined> {
  const probe = await probeNearest({ cluster, key, signal, pool: new LinkPool(cluster) });
  probe?.link?.close();
  probe?.distances.close();
  return probe?.replica;
}

/** A link on which a hello has measured the round trip to a replica. */
export interface Probe {
  readonly replica: ReplicaId;
  /** The id in the hello. The replica is its session's first coordinator. */
  readonly client: ClientId;
  /** Gives the same link to a further user with that id. */
  readonly links: SharedLinks;
  readonly link: Link | null;
}

/** The round trips of a survey, whose probes of distant replicas may still be open. */
export interface Distances {
  /** Tells the ranking all round trips when the last probe has ended. */
  passTo(ranking: Ranking): void;
  close(): void;
}

/** As {@link drawNearest}, but leaves the link to the chosen replica open. The caller closes that link. */
export async function probeNearest(
  survey: Omit<RoundTripSurvey, "replicas" | "graceMillis">,
): Promise<(Probe & { readonly distances: Distances }) | undefined> {
  const { cluster } = survey;
  const answers = await measureRoundTrips({
    ...survey,
    replicas: sampleReplicas(cluster),
    graceMillis: BUSY_MILLIS,
  });
  const replica = drawFrom(answers, cluster);
  const distances = endProbes(answers, replica);
  if (replica === undefined) return void distances.close();
  return {
    ...(answers.probes.find((probe) => probe.replica === replica) ?? newProbe(survey, replica)),
    distances,
  };
}

/** Closes all probes but one. Unanswered ones stay open briefly, so that the second nearest replica is known. */
function endProbes({ probes, trips, waiting }: Measurement, kept: ReplicaId | undefined): Distances {
  const others = probes.filter(({ replica }) => replica !== kept);
  for (const { replica, link } of others) if (!waiting.has(replica)) link?.close();
  const close = (): void => {
    for (const { link } of others.splice(0)) link?.close();
  };
  const ended = new Promise<void>((resolve) => {
    if (waiting.size === 0) resolve();
    else setTimeout(resolve, MILLIS.prompt).unref();
  }).then(close);
  const tell = (ranking: Ranking): void => {
    for (const [replica, trip] of trips) ranking.onRoundTrip(replica, trip);
    // A replica without a round trip would count as near. A later welcome corrects the figure.
    for (const replica of waiting) ranking.onRoundTrip(replica, MILLIS.prompt * 1000);
  };
  return { close, passTo: (ranking) => void ended.then(() => tell(ranking)) };
}

/** A probe that has no link yet. */
function newProbe({ key, pool }: Pick<RoundTripSurvey, "key" | "pool">, replica: ReplicaId): Probe {
  const client = drawClientId(key, replica);
  return { replica, client, links: new SharedLinks(pool), link: null };
}

function drawFrom(answers: Answers, cluster: ClusterDescription): ReplicaId | undefined {
  if (answers.hasBuckets !== true) return chooseFrom(answers);
  // Buckets rotate among the leaders, so none is near, and a client cannot move later.
  lastBucket = (lastBucket ?? randomInt(cluster.faults.n)) + 1;
  return lastBucket % cluster.faults.n;
}

/**
 * Chooses the lowest id among the nearest replicas that are not crowded, so that clients in one location
 * share batches; fuller batches cost less per command. If all the nearest replicas are crowded, chooses one
 * of them at random.
 */
export function chooseFrom({ trips, crowded }: Answers): ReplicaId | undefined {
  const least = Math.min(...trips.values());
  const near = [...trips].flatMap(([replica, trip]) => (isLonger(trip, least) ? [] : [replica]));
  const free = near.filter((replica) => !crowded.has(replica));
  if (free.length > 0) return Math.min(...free);
  return near.length === 0 ? undefined : near[randomInt(near.length)];
}

/**
 * Returns the nearest replica if repeated measurements show that replica to be clearly nearer than the
 * client's coordinator; otherwise undefined.
 */
export async function findNearer(
  cluster: ClusterDescription,
  key: ClientKey,
  coordinator: ReplicaId,
  signal: AbortSignal,
): Promise<ReplicaId | undefined> {
  const replicas = [...new Set([coordinator, ...sampleReplicas(cluster)])];
  const pool = new LinkPool(cluster);
  const least = new Map<ReplicaId, Micros>();
  let nearest: ReplicaId | undefined;
  for (let i = 0; i < MEASUREMENTS_BEFORE_MOVE && !signal.aborted; i += 1) {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(MILLIS.recovery)]);
    const { trips, probes } = await measureRoundTrips({ cluster, key, replicas, pool, signal: limit });
    for (const { link } of probes) link?.close();
    for (const [replica, trip] of trips) {
      least.set(replica, Math.min(trip, least.get(replica) ?? trip));
    }
    const [first] = [...least].sort(([, a], [, b]) => a - b);
    // If the coordinator does not answer, no replica is returned: the session handles failed coordinators.
    if (first === undefined || !isLonger(least.get(coordinator) ?? 0, first[1])) return undefined;
    nearest = first[0];
  }
  return signal.aborted ? undefined : nearest;
}

/** Whether a round trip exceeds another by more than a busy machine explains. */
function isLonger(trip: Micros, other: Micros): boolean {
  return trip > other + MILLIS.noise * 1000;
}

function sampleReplicas({ replicas }: ClusterDescription): ReplicaId[] {
  const asked = Math.min(replicas.length, PROBED_REPLICAS_MAX);
  const first = randomInt(Math.max(replicas.length, 1));
  return Array.from({ length: asked }, (_, i) => {
    return (first + Math.floor((i * replicas.length) / asked)) % replicas.length;
  });
}

interface RoundTripSurvey {
  readonly cluster: ClusterDescription;
  readonly key: ClientKey;
  readonly replicas: readonly ReplicaId[];
  readonly pool: LinkPool;
  /** Ends the survey. */
  readonly signal: AbortSignal;
  /** Ends the survey this long after the first answer. */
  readonly graceMillis?: number;
}

/** The replicas' answers to a hello. */
export interface Answers {
  /** The round-trip time of each replica that has answered the hello. */
  readonly trips: ReadonlyMap<ReplicaId, Micros>;
  /** The replicas that make calls wait for credits. */
  readonly crowded: ReadonlySet<ReplicaId>;
  /** Whether several replicas propose, and a client's id alone selects its proposer, as in MirBFT. */
  readonly hasBuckets?: boolean;
}

/** Later answers still change `trips` and `waiting`. */
interface Measurement extends Answers {
  readonly probes: readonly Probe[];
  /** The replicas whose links have been neither up nor down. */
  readonly waiting: ReadonlySet<ReplicaId>;
}

/** Sends a hello to each replica over a new connection, and measures the round-trip times. The links stay open. */
async function measureRoundTrips(survey: RoundTripSurvey): Promise<Measurement> {
  const { cluster, replicas, signal, graceMillis } = survey;
  const trips = new Map<ReplicaId, Micros>();
  const crowded = new Set<ReplicaId>();
  const proposers = new Set<ReplicaId>();
  const waiting = new Set(replicas);
  const order = survey.key.user && new ProbeHellos();
  let assigns = false;
  let probes: readonly Probe[] = [];
  let grace: NodeJS.Timeout | undefined;
  await new Promise<void>((resolve) => {
    const settle = (replica: ReplicaId): void => {
      order?.onSettled(replica);
      waiting.delete(replica);
      if (waiting.size === 0) resolve();
    };
    const up = (replica: ReplicaId, proposer: ReplicaId, trip: Micros): void => {
      proposers.add(proposer);
      if (waiting.has(replica)) trips.set(replica, order?.roundTripOf(replica, trip) ?? trip);
      if (graceMillis !== undefined) grace ??= setTimeout(resolve, graceMillis);
      settle(replica);
    };
    signal.addEventListener("abort", () => resolve(), { once: true });
    if (signal.aborted || waiting.size === 0) return resolve();
    const notice = (replica: ReplicaId, it: Notice): void => {
      assigns ||= it.assigns;
      if (it.queue?.isContended) crowded.add(replica);
    };
    const events = { up, down: settle, message: () => undefined, notice };
    probes = replicas.map((replica) => {
      const probe = newProbe(survey, replica);
      const hellos = hellosOf(cluster.cluster, probe.client, survey.key);
      const signHello = (channel: Channel) =>
        andThen(order?.turnOf(replica), () => hellos.signHello(channel));
      return { ...probe, link: probe.links.open(replica, { ...hellos, signHello, events }) };
    });
  });
  clearTimeout(grace);
  return { probes, trips, waiting, crowded, hasBuckets: !assigns && proposers.size > 1 };
}
