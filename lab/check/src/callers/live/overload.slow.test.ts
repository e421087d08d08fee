import { resultOf } from "@destiny/client/calls/operation-result";
import { CertifiedUser } from "@destiny/client/users/certified-user";
import type { Digest } from "@destiny/core/kernel/ids";
import { collection } from "@destiny/core/service/collections/collection";
import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { encodeJson } from "@destiny/core/service/values/canonical-json";
import { encodeUserOperation } from "@destiny/core/wire/clients/user-operations";
import { decodeUtf8 } from "@destiny/core/wire/utf8";
import { expect, test } from "vitest";
import { subjectOf } from "../../campaign/subject.ts";
import type { LinkedCluster } from "../../links/linked-cluster.ts";
import { Sites } from "../round-trips.ts";
import { Certificates } from "../users/certificates.ts";
import { CountedSubscriptions, type QueryCall } from "./counted-subscriptions.ts";

const SECOND = 1_000_000;
const N = 4;
const STREAM = { seconds: 4, writesPerSecond: 25 };
const ISSUERS = { acme: 9_000, rival: 9_001 };
const BID = encodeOperation(OperationKind.Command, encodeJson(["bid", null]));

/** Each result begins with the number of bids. */
const SERVICE = defineService({
  name: "tenders",
  collections: { bids: collection<boolean>() },
  commands: { bid: ({ bids }) => void bids.set(`${bids.size}`, true) },
  queries: {
    list: ({ bids }, bytes: number) => `${bids.size} `.padEnd(bytes),
    mine({ bids }, page: number, { user }) {
      for (let row = 0; row < 200; row += 1) bids.has("0");
      return `${bids.size} ${user} ${page}`;
    },
  },
});

/** Four sites that are 100 ms apart, with the users of two organisations and a writer. */
function tenders() {
  const policyOf = ({ world: { trust } }: LinkedCluster) => {
    const keys = Object.entries(ISSUERS).map(([name, number]) => [name, trust.clientKey(number)] as const);
    return {
      type: "anyone",
      clientsMax: 1_000,
      issuers: new Certificates(trust).issuersOf(new Map(keys)),
    } as const;
  };
  const { protocol } = subjectOf({ protocol: "dqpbft", n: N, slow: 0 });
  const sites = new Sites(protocol, N, () => SERVICE.create(), { policyOf });
  const { world, timing, clients } = sites.cluster;
  const writer = sites.connect(0);
  const run = (seconds: number) => timing.run(seconds * SECOND);
  const certify = (organisation: keyof typeof ISSUERS) => (key: Digest) => {
    const issuer = world.trust.clientKey(ISSUERS[organisation]);
    const times = { issuedAt: world.wallTime, expiresAt: world.wallTime + 3_600_000 };
    const content = { ...times, organisation, issuer, key, user: `user${clients.length}`, roles: [] };
    const registration = new Certificates(world.trust).issue(content);
    void writer.submit(encodeUserOperation({ type: "register", registration }));
    return new CertifiedUser(registration, {
      fetch: undefined,
      timing,
      sources: { clock: () => world.wallTime, random: () => 0 },
    });
  };
  /** Connects a client at each of these sites. Each client has all the queries. */
  const watch = async (sitesOfClients: number[], calls: QueryCall[], organisation?: keyof typeof ISSUERS) => {
    const all = sitesOfClients.map(
      (site) => new CountedSubscriptions(sites.connect(site, organisation && certify(organisation))),
    );
    await run(1);
    const shown = all.flatMap((subscriptions) =>
      calls.map((call) => {
        const counts: number[] = [];
        subscriptions.subscribe(
          call,
          (outcome) => counts.push(Number.parseInt(decodeUtf8(resultOf(outcome).subarray(1, 8)), 10)),
          () => undefined,
        );
        return counts;
      }),
    );
    return { shown, reads: () => all.reduce((sum, { reads }) => sum + reads, 0) };
  };
  /** Writes steadily. Returns, for each group, how many results each query got meanwhile, and the group's reads. */
  const stream = async (...groups: Awaited<ReturnType<typeof watch>>[]) => {
    await run(3);
    const readsBefore = groups.map(({ reads }) => reads());
    for (const counts of groups.flatMap(({ shown }) => shown)) counts.length = 0;
    for (let count = 0; count < STREAM.seconds * STREAM.writesPerSecond; count += 1) {
      void writer.submit(BID);
      await run(1 / STREAM.writesPerSecond);
    }
    return groups.map(({ shown, reads }, index) => {
      const updates = shown.map(({ length }) => length);
      return {
        least: Math.min(...updates),
        most: Math.max(...updates),
        reads: reads() - (readsBefore[index] ?? 0),
      };
    });
  };
  return { watch, stream, run };
}

test("under overload, updates are pushed more rarely, the newest arrives, and a small list keeps its pace", async () => {
  const { watch, stream, run } = tenders();
  const list = await watch([1, 2], [["list", 10]], "rival");
  const [alone] = await stream(list);

  // The sites have different loads, so their replicas run the same query at different intervals.
  const pages = Array.from({ length: 20 }, (_, page): QueryCall => ["mine", page]);
  const personal = await watch([1, 1, 1, 2], pages, "acme");
  const crowd = await watch(
    Array.from({ length: 40 }, (_, each) => (each % 8 === 0 ? 3 : 2)),
    [["list", 150_000]],
  );
  const groups = await stream(list, personal, crowd);
  const [beside, ...overloaded] = groups;

  expect(alone?.least).toBeGreaterThan(50);
  expect(beside?.least).toBeGreaterThanOrEqual(0.9 * (alone?.least ?? 0));
  expect(groups.map(({ reads }) => reads)).toEqual([0, 0, 0]);
  for (const { least, most } of overloaded) {
    expect(least).toBeGreaterThanOrEqual(STREAM.seconds);
    expect(most).toBeLessThan(0.5 * (alone?.least ?? 0));
  }
  await run(3);
  const lasts = [list, personal, crowd].flatMap(({ shown }) => shown.map((counts) => counts.at(-1)));
  expect(new Set(lasts)).toEqual(new Set([2 * STREAM.seconds * STREAM.writesPerSecond]));
});
