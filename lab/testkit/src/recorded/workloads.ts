import type { Random } from "@destiny/core/kernel/random";
import { intervalOfPrefix } from "@destiny/core/key-value/bytes";
import { type EtcdStep, encodeEtcdRequest } from "@destiny/core/key-value/etcd/requests";
import { KeyValue } from "@destiny/core/key-value/key-value";
import { encodeDelete, encodePut } from "@destiny/core/key-value/plain-operations";
import { encodeRequest } from "@destiny/core/key-value/requests";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import type { Service } from "@destiny/core/service/interface/service";
import { encodeUtf8 } from "@destiny/core/wire/utf8";

/** A service, and the commands of a long run. */
export interface Workload {
  /** `continues` is true if a saved state will be loaded. */
  create(featureLevel: number, continues: boolean): Service;
  draw(random: Random, clock: number): Uint8Array;
  /** Commands that leave work for several rounds. */
  burst(clock: number): Uint8Array[];
}

const times = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => make(index));
const transaction = (...success: EtcdStep[]) =>
  encodeEtcdRequest({ type: "transaction", compare: [], success, failure: [] });
const put = (key: string, bytes = 0, lease = 0): EtcdStep => ({
  type: "put",
  key: encodeUtf8(key),
  value: new Uint8Array(bytes),
  lease,
  withPrevious: false,
});

/** Leases, a history that the quota compacts, and a deletion in steps. */
export const STORE: Workload = {
  create: () => new KeyValue(),
  draw(random) {
    const key = `ü/${random.below(40)}`;
    const lease = 1 + random.below(30);
    switch (random.below(8)) {
      case 0:
        return encodeRequest({ type: "grant", ttlMillis: 1_000 + random.below(30_000) });
      case 1:
        return encodeRequest({ type: random.chance(0.8) ? "keepAlive" : "revoke", lease });
      case 2:
        return transaction(put(key, 10, lease));
      case 3:
        return transaction(put(key, random.chance(0.1) ? 250_000 : 500));
      case 4:
        return encodeDelete(key);
      default:
        return encodePut(key, new Uint8Array(random.below(300)));
    }
  },
  burst: () => [
    ...times(32, (group) => transaction(...times(100, (index) => put(`k/${group}/${index}`)))),
    transaction({ type: "delete", keys: intervalOfPrefix(encodeUtf8("k/")), withPrevious: false }),
  ],
};

const ordered = defineService({
  name: "ordered",
  rules: "0.7",
  collections: {
    lots: collection<{ price: number; text: string }>()
      .withKey("number")
      .withSums("price")
      .withIndexes({ price: ({ price }) => price }),
  },
  commands: {
    write: ({ lots }, [key, price]: [number, number]) =>
      void lots.set(key, { price, text: "é".repeat(price) }),
    stamp: ({ lots }, key: number, { risingId }) => void lots.set(key, { price: 1, text: risingId }),
    takeLowest({ lots }) {
      for (const key of [...lots.index("price").keys({ limit: 1 })]) lots.delete(key);
      return lots.sum("price");
    },
    later(_state, [at, count]: [number, number], { schedule }) {
      for (let left = count; left > 0; left -= 1) schedule(at, "takeLowest");
    },
  },
});

/** Collections in key order, with sums, rising ids and deadlines. */
export const ORDERED: Workload = {
  create(featureLevel, continues) {
    const service = ordered.create();
    service.state.setFeatureLevel?.(featureLevel, undefined, continues);
    return service;
  },
  draw(random, clock) {
    const key = random.below(400);
    if (random.chance(0.7)) return ordered.command("write", [key, random.below(300)]);
    return random.chance(0.5)
      ? ordered.command("stamp", key)
      : ordered.command("later", [clock + random.below(9_000), 1]);
  },
  burst: (clock) => times(80, () => ordered.command("later", [clock + 1_000, 15])),
};
