import { randomBytes } from "node:crypto";
import { OLDEST_FEATURE_LEVEL } from "@destiny/core/kernel/rules";
import { connect } from "destiny";
import { expect, onTestFinished, test } from "vitest";
import { TestCluster } from "../support/clusters/test-cluster.ts";
import { destiny } from "../support/command.ts";
import { KEEP_OPEN } from "../support/releases/keep-open.ts";

type Db = Awaited<ReturnType<typeof connect>>;

/** Writes and reads keys of its own, and checks every answer. Returns the codes of the calls that have failed. */
async function work(db: Db, name: string, goesOn: (round: number) => boolean): Promise<string[]> {
  const failures: string[] = [];
  for (let round = 0; goesOn(round); round += 1) {
    const key = `${name}/${round}`;
    try {
      // A put that ran twice would report that its key existed.
      expect([await db.put(key, key), await db.get(key)]).toEqual([false, key]);
    } catch (error) {
      if (Object(error).name !== "DestinyError") throw error;
      failures.push(Object(error).code);
    }
  }
  return failures;
}

test("connections with one key get true answers before, during and after a raise", async () => {
  const cluster = await TestCluster.start({
    replicas: 3,
    parameters: { featureLevel: OLDEST_FEATURE_LEVEL },
  });
  onTestFinished(() => cluster.close());
  const { directory } = cluster.local;
  const key = randomBytes(32);
  const open = async (coordinator?: number): Promise<Db> => {
    const db = await connect(directory, { key, ...(coordinator !== undefined && { coordinator }) });
    onTestFinished(() => db.close());
    return db;
  };
  const workAll = async (dbs: Db[], name: string): Promise<string[]> =>
    (await Promise.all(dbs.map((db, i) => work(db, `${name}${i}`, (round) => round < 20)))).flat();
  const first = await open();
  const second = await open();
  expect(await workAll([first, second], "before")).toEqual([]);

  const { revision } = await first.range({ prefix: "watched" });
  const watched = first.watch({ prefix: "watched", after: revision })[Symbol.asyncIterator]().next();
  let isRaised = false;
  const during = work(first, "during", () => !isRaised);
  const raised = await destiny("upgrade", ...KEEP_OPEN, "--dir", directory);
  isRaised = true;
  expect([raised.code, await during], raised.stderr).toEqual([0, []]);

  const later = await Promise.all([0, 0, 0, 0, 0, 1, 2].map(open));
  expect(await workAll([first, second, ...later], "after")).toEqual([]);
  expect(new Set(later.map(({ id }) => id))).toEqual(new Set([first.id]));
  await second.put("watched", "yes");
  expect((await watched).value).toMatchObject({ key: "watched" });
});
