// `node compare.mjs plain|collections` prints each use whose outcome is not the expected one.
import { inspect, isDeepStrictEqual } from "node:util";
import { startCluster, testService } from "destiny/testing";
import { AGREED, FAILING, newOrder, USES } from "./uses.mjs";

const CHECKPOINT_PERIOD = 256;

process.env.TZ = "UTC";
const program = new URL(`${process.argv[2]}.mjs`, import.meta.url);
const { service } = await import(program);

/** Calls each use on each source of data. */
function callAll(calls) {
  const call = async (source, use) => {
    const outcome = await calls[source]({ use, order: newOrder() }).catch(({ message }) => message);
    return { source, use, outcome };
  };
  return Promise.all(
    Object.keys(calls).flatMap((source) => Object.keys(USES).map((use) => call(source, use))),
  );
}

function isExpected({ source, use, outcome }) {
  if (use in AGREED) return Array.isArray(outcome);
  const [, cause, only = source] = FAILING[use] ?? [];
  if (cause !== undefined && only === source) return outcome.includes(cause);
  const order = newOrder();
  const outside = JSON.parse(JSON.stringify([USES[use](order), order]));
  if (source === "frozenValue" && !isDeepStrictEqual(order, newOrder())) return outcome.includes("read only");
  return isDeepStrictEqual(outcome, outside);
}

function report(where, calls) {
  for (const { use, source, outcome } of calls)
    process.stdout.write(
      `${where}, ${use}, ${source}: ${inspect(Array.isArray(outcome) ? outcome[0] : outcome)}\n`,
    );
}

const check = (where, calls) =>
  report(
    where,
    calls.filter((call) => !isExpected(call)),
  );
const tested = () => callAll(testService(service, { now: 1_000 }).client("alice"));
const first = await tested();
const second = await tested();
check("testService", first);
report(
  "testService again",
  second.filter((call, at) => !isDeepStrictEqual(call, first[at])),
);

const cluster = await startCluster({ program, protocol: "destiny" });
try {
  check("replicas", await callAll(service(cluster.db)));
  // After a checkpoint, the restarted replica does not fill its caches by a replay.
  const [command] = Object.values(service(cluster.db));
  for (let slot = 0; slot < CHECKPOINT_PERIOD + 16; slot += 1)
    await command({ use: "uuid validate", order: newOrder() });
  await cluster.restart(1);
  // Each answer now needs equal outcomes from the restarted replica and from one with filled caches.
  await cluster.kill(2);
  check("after a restart", await callAll(service(cluster.db)));
} finally {
  await cluster.stop();
}
process.stdout.write(`compared ${first.length} calls\n`);
