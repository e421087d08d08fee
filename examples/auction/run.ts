// Founds a cluster in a temporary folder, tells the story on it, and deletes the folder.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { BALANCE, CLIENT_JSON, found, MEMBERS, startReplicas } from "./cluster.ts";
import { Programs } from "./programs.ts";
import { openSite } from "./site.ts";
import { tellStory } from "./story.ts";

const USAGE = `Usage: npm run auction -- [--protocol NAME] [--seconds N] [--stay]
  --protocol NAME  dqpbft (default), destiny, or another protocol of destiny init
  --seconds N      the time to bid in the story, and the time to reveal for all lots (default: 8, or 20 with --stay)
  --stay           keep the cluster and serve the page after the story, until Ctrl-C`;

const { protocol, seconds, stay } = readOptions();
const programs = new Programs(await mkdtemp(join(tmpdir(), "destiny-auction-")));
const site = await openSite();
const interrupted = new Promise<void>((resolve) => {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => resolve());
});

let isTold = false;
const failure = await Promise.race([run(), interrupted]).catch((error: Error) => error);
site.close();
await programs.stopAll();
if (failure) console.error(`The auction failed: ${failure.message}\nIts files stay in ${programs.folder}`);
else await rm(programs.folder, { recursive: true });
// After Ctrl-C, calls of the story may still wait for their replies.
process.exit(isTold && !failure ? 0 : 1);

async function run(): Promise<void> {
  console.log(`Founding a cluster in ${programs.folder}`);
  const gateways = await found(programs, { protocol, revealSeconds: seconds, origin: site.origin });
  const replicas = await startReplicas(programs);
  console.log(`${MEMBERS.join(", ")} each run a replica under ${protocol}, and each own ${BALANCE}.`);
  await tellStory(programs, replicas, seconds);
  console.log("All checks hold.");
  isTold = true;
  if (!stay) return;

  await site.publish(join(programs.folder, CLIENT_JSON), gateways);
  console.log(`\nThe page: ${site.origin}\nThe keys: ${programs.folder}\nCtrl-C stops and deletes all.`);
  await interrupted;
}

function readOptions() {
  try {
    const { values } = parseArgs({
      options: {
        protocol: { type: "string", default: "dqpbft" },
        seconds: { type: "string" },
        stay: { type: "boolean", default: false },
        help: { type: "boolean", short: "h" },
      },
    });
    if (values.help) {
      console.log(USAGE);
      process.exit(0);
    }
    // A person at the page needs more time to reveal than the story does.
    const { seconds = values.stay ? "20" : "8" } = values;
    if (!/^[1-9]\d*$/.test(seconds)) throw new Error("--seconds takes a whole number above 0");
    return { ...values, seconds: Number(seconds) };
  } catch (error) {
    console.error(`${(error as Error).message}\n${USAGE}`);
    process.exit(2);
  }
}
