import type { ClusterDescription } from "@destiny/client/cluster-description";
import { EpochFollower } from "@destiny/client/epochs/epoch-follower";
import type { Link } from "@destiny/client/links/link-pool";
import type { LinkUser } from "@destiny/client/links/link-user";
import { ProofVerifier } from "@destiny/client/proof-verifier";
import { CertifiedReader } from "@destiny/client/reads/certified-reader";
import type { Digest, ReplicaId } from "@destiny/core/kernel/ids";
import { present } from "@destiny/core/kernel/invariant";
import { ReadTopic } from "@destiny/core/replica/base/read-source";
import { EventLog } from "@destiny/core/replica/state/events/event-log";
import { type EpochClients, EventSource } from "@destiny/core/replica/state/events/event-source";
import type { Service } from "@destiny/core/service/interface/service";
import { HotNodes } from "@destiny/core/state-tree/hot-nodes";
import { MemoryNodes } from "@destiny/core/state-tree/node-store";
import { StateTree } from "@destiny/core/state-tree/state-tree";
import { identityOf } from "@destiny/core/wire/clients/client-id";
import {
  type CertifiedRead,
  decodeReadMessage,
  ReadRefusal,
  type ReadReply,
  type ReadRequest,
} from "@destiny/core/wire/clients/client-reads";
import { subjectOf } from "@destiny/core/wire/clients/read-messages";
import { readStatement } from "@destiny/core/wire/statement";
import { encodeUtf8 } from "@destiny/core/wire/utf8";
import { modelShare } from "@destiny/crypto/certificates/model";
import { digestOf } from "@destiny/crypto/hash/sha256";
import { ScriptedCluster } from "./scripted-cluster.ts";

/** What a replica replies to a request; null while it lets the request wait. */
export type ReadScript = (request: ReadRequest) => ReadReply["outcome"] | null;

interface Waiting {
  readonly replica: ReplicaId;
  readonly user: LinkUser;
  readonly request: ReadRequest;
}

const SERVICE_ID = { name: "scripted", version: "1" };

let clusters = 0;

type Names = ReadonlyMap<Digest, string>;

function clientsOf(epoch: number, names: Names | undefined): EpochClients {
  return { epoch, policy: { type: "anyone", clientsMax: 100, names } };
}

/** Three replicas in memory that serve one real event log, each by its own script. */
export class ScriptedEvents {
  readonly description: ClusterDescription;
  readonly scripts: ReadScript[] = [];
  readonly waiting: Set<Waiting> = new Set();
  /** The replica that each request went to. */
  readonly asked: ReplicaId[] = [];
  openLinks = 0;
  readonly #cluster = new ScriptedCluster(3);
  readonly #log: EventLog;
  #source: EventSource;
  #isUpgraded = false;
  readonly #followers = new WeakMap<LinkUser, EpochFollower>();

  constructor(eventsKept = 1_000, service: Pick<Service, "mayReadEvents"> = {}, names?: Names) {
    clusters += 1;
    // Streams share pages by the description, so each cluster needs its own.
    this.description = {
      ...this.#cluster.description([]),
      pipeline: clusters,
    };
    this.#log = new EventLog({ eventsKept });
    this.#log.open(new StateTree(new HotNodes(digestOf, new MemoryNodes())));
    this.#source = new EventSource(
      this.#log,
      { id: SERVICE_ID, ...service },
      { isPending: false },
      clientsOf(0, names),
    );
  }

  /**
   * Begins epoch 1 with other access rules and names, and the same keys. Each reader learns of the epoch when
   * it has or makes a request.
   */
  upgrade(service: Pick<Service, "mayReadEvents">, names?: Names): void {
    this.#source = new EventSource(
      this.#log,
      { id: SERVICE_ID, ...service },
      { isPending: false },
      clientsOf(1, names),
    );
    this.#isUpgraded = true;
    for (const waiting of [...this.waiting]) this.#serve(waiting);
  }

  /** The script of a correct replica. */
  readonly honest: ReadScript = ({ client, request }) => {
    if (!this.#source.allows(identityOf(client), request)) return ReadRefusal.Forbidden;
    const question = this.#source.resolve(request);
    return question && this.certify(question);
  };

  /** The true answer to a question, with a valid certificate. */
  certify(question: Uint8Array): CertifiedRead {
    return this.sign(ReadTopic.Events, question, this.#source.answer(question) as Uint8Array);
  }

  /** Any answer to a question of any topic, with a valid certificate. */
  sign(topic: ReadTopic, question: Uint8Array, answer: Uint8Array): CertifiedRead {
    const { scheme, preamble } = this.#cluster;
    const statement = readStatement(preamble, subjectOf(topic, question, digestOf), digestOf(answer));
    const shares = [0, 1].map((signer) => ({ signer, share: modelShare(scheme.secret(signer), statement) }));
    return {
      question,
      answer,
      certificate: present(scheme.combineSync(statement, shares).certificate, "good shares"),
    };
  }

  /** Emits events whose data is `{ "numbers": [their number] }`. */
  emit(count: number, key = "", readers?: readonly string[]): void {
    for (let i = 0; i < count; i += 1) {
      const data = encodeUtf8(JSON.stringify({ numbers: [this.#log.count + 1] }));
      this.#log.append({ type: "counted", key: encodeUtf8(key), data, readers });
    }
    for (const waiting of this.waiting) this.#serve(waiting);
  }

  /** Gives the stored events the numbers after `last`, as a restore does. */
  restore(last: number): void {
    this.#log.renumberAfter(last);
  }

  /** A reader that asks replica 0 first. */
  reader(seed?: Uint8Array): CertifiedReader {
    const proofs = new ProofVerifier(this.#cluster.scheme, this.#cluster.preamble);
    const epochs = new EpochFollower(this.description);
    const open = (replica: ReplicaId, user: LinkUser): Link => {
      this.#followers.set(user, epochs);
      return this.#open(replica, user);
    };
    const links = { open, epochs };
    return new CertifiedReader({ cluster: this.description, seed, links, proofs, first: 0 });
  }

  #open(replica: ReplicaId, user: LinkUser): Link {
    this.openLinks += 1;
    const close = (): void => {
      this.openLinks -= 1;
    };
    return { up: true, send: (frame) => this.#receive(replica, user, frame), close };
  }

  #receive(replica: ReplicaId, user: LinkUser, frame: Uint8Array): void {
    const request = decodeReadMessage(frame);
    for (const each of this.waiting)
      if (each.user === user && each.request.id === request.id) this.waiting.delete(each);
    if (request.type !== "read") return;
    const waiting = { replica, user, request };
    this.asked.push(replica);
    this.waiting.add(waiting);
    this.#serve(waiting);
  }

  #serve(waiting: Waiting): void {
    const { replica, user, request } = waiting;
    const epochs = this.#followers.get(user);
    if (this.#isUpgraded && epochs?.epoch === 0) {
      setTimeout(() => epochs.newerOf({ ...this.description, epoch: 1 }), 1);
      return;
    }
    const outcome = (this.scripts[replica] ?? this.honest)(request);
    if (outcome === null) return;
    this.waiting.delete(waiting);
    setTimeout(() => user.events.read?.(replica, { client: request.client, id: request.id, outcome }), 1);
  }
}
