import type { EtcdStep } from "@destiny/core/key-value/etcd/requests";
import type { Call, Send } from "./call.ts";
import { Contenders, intervalOfKey } from "./contenders.ts";
import { GrpcError, Status } from "./errors.ts";
import { type Header, type Int64, leaseFieldOf, numberOf } from "./messages.ts";
import { putOf } from "./store-steps.ts";
import type { WatchSettings } from "./watch/watch-stream.ts";

interface LeaderRequest {
  readonly name: Uint8Array;
}

interface CampaignRequest extends LeaderRequest {
  readonly lease: Int64;
  readonly value: Uint8Array;
}

interface LeaderKey {
  readonly key: Uint8Array;
  /** The revision at which the key was created. */
  readonly rev: Int64;
  readonly lease: Int64;
}

interface ResignRequest {
  readonly leader: LeaderKey | null;
}

/** The methods of etcd's service `Election`. An election is a lock whose keys have values. */
export class ElectionService {
  readonly #settings: WatchSettings;

  constructor(settings: WatchSettings) {
    this.#settings = settings;
  }

  async campaign(request: CampaignRequest, call: Call): Promise<object> {
    const { name } = request;
    const expired = new GrpcError(Status.Unknown, "election: session is expired");
    const contenders = new Contenders(this.#settings, name, call);
    const { revision, key, createRevision: rev, lease } = await contenders.contend(request, expired);
    return {
      header: this.#settings.store.header(revision),
      leader: { name, key, rev, lease: leaseFieldOf(lease) },
    };
  }

  async proclaim(request: ResignRequest & { readonly value: Uint8Array }): Promise<object> {
    const leader = leaderOf(request);
    const { key, lease } = leader;
    const ignoreLease = numberOf(lease) === 0;
    const put = putOf({ key, value: request.value, lease, ignoreLease, ignoreValue: false, prevKv: false });
    const { header, succeeded } = await this.#runAs(leader, put);
    if (!succeeded) throw new GrpcError(Status.Unknown, "election: not leader");
    return { header };
  }

  async resign(request: ResignRequest): Promise<object> {
    const leader = leaderOf(request);
    const step = { type: "delete", keys: intervalOfKey(leader.key), withPrevious: false } as const;
    return { header: (await this.#runAs(leader, step)).header };
  }

  async leader({ name }: LeaderRequest, call: Call): Promise<object> {
    const { revision, kv } = await new Contenders(this.#settings, name, call).first();
    if (kv === undefined) throw new GrpcError(Status.Unknown, "election: no leader");
    return { header: this.#settings.store.header(revision), kv };
  }

  /**
   * Sends the leader's value at each change. A value that is replaced before it is read is left out, as
   * etcd's API allows.
   */
  async observe({ name }: LeaderRequest, call: Call, send: Send): Promise<void> {
    const contenders = new Contenders(this.#settings, name, call);
    for (let sent = ""; ;) {
      const { revision, kv } = await contenders.first();
      const version = `${kv?.modRevision} ${kv?.key.join()}`;
      if (kv !== undefined && version !== sent)
        await send({ header: this.#settings.store.header(revision), kv });
      sent = version;
      await contenders.awaitChange(kv?.key, revision);
    }
  }

  /** Executes a step if the leader's key is still the one that its campaign created. */
  async #runAs({ key, rev }: LeaderKey, step: EtcdStep): Promise<{ header: Header; succeeded: boolean }> {
    const { store } = this.#settings;
    const keys = intervalOfKey(key);
    const operand = numberOf(rev);
    const compare = [{ keys, target: "createRevision", operator: "=", operand }] as const;
    const request = { type: "transaction", compare, success: [step], failure: [] } as const;
    const { revision, answer } = await store.ask(request, "transaction");
    return { header: store.header(revision), succeeded: answer.succeeded };
  }
}

function leaderOf({ leader }: ResignRequest): LeaderKey {
  if (leader === null) throw new GrpcError(Status.Unknown, '"leader" field must be provided');
  return leader;
}
