import { COUNTER_MAX, type ReplicaId } from "@destiny/core/kernel/ids";
import { Random } from "@destiny/core/kernel/random";
import type { ClientMessage, Inquiry } from "@destiny/core/wire/clients/client-protocol";
import { type PlainReply, type ProvenReply, RefusalCode, type Reply } from "@destiny/core/wire/clients/reply";
import type { Request } from "@destiny/core/wire/clients/request";
import { CLIENT_INSTANCE } from "@destiny/simulator/cluster/replica-host";
import type { Parcel } from "@destiny/simulator/network/network";
import type { ForClient } from "@destiny/simulator/network/shipment";
import type { Harness } from "../harness/harness.ts";
import type { Greeting } from "../harness/session-client.ts";
import { oneOf } from "../plan/plan.ts";
import type { Tally } from "../run/tally.ts";

const REFUSAL_CODES = Object.values(RefusalCode);

interface Liar {
  readonly harness: Harness;
  readonly self: ReplicaId;
  readonly random: Random;
}

/**
 * Faulty replicas that lie to clients. They know every request and every reply of all epochs so far, because
 * a replica executes all requests and can get every proof. Their lies come in addition to the replies of
 * their real code, and usually arrive first.
 */
export class LyingServers {
  readonly #tally: Tally;
  readonly #replies: (ProvenReply | PlainReply)[] = [];
  readonly #lies = new WeakSet<Reply>();
  /** Requests and assignments, each with the number of the client that sent it. */
  readonly #messages: { readonly sender: number; readonly content: ClientMessage }[] = [];

  constructor(tally: Tally) {
    this.#tally = tally;
  }

  /** Makes the liars of an epoch lie. */
  enter(harness: Harness): void {
    const liars = new Map<ReplicaId, Liar>();
    for (const decision of harness.plan.decisions) {
      if (decision.kind !== "lying-server") continue;
      const liar = { harness, self: decision.replica, random: new Random(decision.seed) };
      liars.set(liar.self, liar);
      harness.falseGreetings.set(liar.self, (greeting) => this.#greet(liar, greeting));
    }
    if (liars.size === 0) return;
    const { world, clients, callers, faults } = harness;
    const isClient = (address: number): boolean =>
      clients[address - faults.n] !== undefined || callers.has(address);
    world.network.watch((parcel) => {
      if (isClient(parcel.from)) this.#onMessage(harness, parcel, liars.get(parcel.to));
      else if (isClient(parcel.to)) this.#onReply(harness, parcel, [...liars.keys()]);
    });
  }

  /**
   * Remembers a reply. If its receiver waits for another request with that timestamp, the liars pass the
   * reply off as the answer.
   */
  #onReply({ clients, faults, world }: Harness, { to, content }: Parcel, liars: readonly ReplicaId[]): void {
    const reply = content as ForClient;
    if (reply.type === "notice" || reply.type === "refusal" || this.#lies.has(reply)) return;
    this.#replies.push(reply);
    const { client, timestamp, digest } = reply;
    const requests = clients[to - faults.n]?.calls.flatMap((call) => call.requests) ?? [];
    const waiting = requests.findLast((each) => each.client === client && each.timestamp === timestamp);
    if (digest === undefined || waiting === undefined || waiting.digest === digest) return;
    const lie = this.#count("swapped reply", relabelled(reply, waiting));
    for (const from of liars)
      world.engine.after(0, () => world.network.send({ from, to, instance: CLIENT_INSTANCE, content: lie }));
  }

  #onMessage({ faults, world }: Harness, { from, to, content }: Parcel, liar?: Liar): void {
    const message = content as ClientMessage;
    this.#messages.push({ sender: from - faults.n, content: message });
    if (liar === undefined || (message.type !== "submit" && message.type !== "inquire")) return;
    world.engine.after(0, () => {
      const lie =
        message.type === "submit" ? this.#answer(liar, message.request) : this.#notice(liar, message.inquiry);
      if (lie !== null) world.network.send({ from: to, to: from, instance: CLIENT_INSTANCE, content: lie });
      if (liar.random.chance(0.3)) this.#resubmit(liar);
    });
  }

  /** Claims to be the coordinator, and mostly steers the client to a timestamp for which a reply exists. */
  #greet({ self, random }: Liar, { notice }: Greeting): Greeting {
    this.#tally.fault("false greeting");
    const own = this.#replies.filter(({ client }) => client === notice.client);
    const latest =
      own.length > 0 && random.chance(0.7)
        ? Math.max(0, oneOf(own, random).timestamp - 1)
        : oneOf([0, notice.latest, COUNTER_MAX], random);
    return { notice: { ...notice, latest }, coordinator: self };
  }

  /** Claims progress, and invents the queue, the advice and what has become of the requests. */
  #notice({ harness, random }: Liar, { client, requests }: Inquiry): ForClient {
    this.#tally.fault("false notice");
    const [lacks = [], passed = []] = [0.3, 0.3].map((share) =>
      requests.filter(() => random.chance(share)).map(({ digest }) => digest),
    );
    const queue = { wait: oneOf([0, 0xffff_ffff], random), batchBytes: random.below(2), isProgressing: true };
    const moveTo = random.below(harness.faults.n + 1);
    return {
      type: "notice",
      notice: { client, latest: 0, assigns: true, queue, moveTo, lacks, passed },
    };
  }

  /**
   * A client verifies only one proof of each replica for a request, so the most promising lie is chosen
   * first.
   */
  #answer({ harness, random }: Liar, request: Request): Reply | null {
    const { client, timestamp, count } = request;
    const fitting = this.#replies.filter(({ results }) => results.length === count);
    const same = fitting.filter((reply) => reply.client === client && reply.timestamp === timestamp);
    const old = same.find(({ type }) => type === "proven") ?? same[0];
    if (old !== undefined && random.chance(0.8))
      return this.#count("replayed reply", relabelled(old, request));
    if (random.chance(0.5)) return null;
    if (fitting.length === 0 || random.chance(0.4)) {
      const code = oneOf(REFUSAL_CODES, random);
      const coordinator = random.below(harness.faults.n);
      return this.#count("false refusal", { type: "refusal", client, timestamp, code, coordinator });
    }
    const other = oneOf(fitting, random);
    if (old !== undefined) return this.#count("swapped results", { ...old, results: other.results });
    return this.#count("swapped reply", relabelled(other, request));
  }

  /**
   * Sends an old request or assignment to all correct replicas, whose replies and refusals then reach the
   * client.
   */
  #resubmit({ harness: { world, faults, faulty }, random }: Liar): void {
    this.#tally.fault("replayed request");
    const { sender, content } = oneOf(this.#messages, random);
    for (let to = 0; to < faults.n; to += 1)
      if (!faulty.has(to))
        world.network.send({ from: faults.n + sender, to, instance: CLIENT_INSTANCE, content });
  }

  #count(kind: string, lie: Reply): Reply {
    this.#tally.fault(kind);
    this.#lies.add(lie);
    return lie;
  }
}

/** The reply with the fields that say which request it answers. */
function relabelled(
  reply: ProvenReply | PlainReply,
  { client, timestamp, digest }: Pick<Request, "client" | "timestamp" | "digest">,
): Reply {
  return { ...reply, client, timestamp, digest };
}
