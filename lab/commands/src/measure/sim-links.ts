import type { LinksResult } from "@destiny/check/links/links-meter";
import { type LinksScenario, simulateLinks } from "@destiny/check/links/simulate-links";
import { decimal, orSize, replicasOption, whole } from "@destiny/cli/options/options";
import { UsageError } from "@destiny/cli/output/failure";
import { printLine } from "@destiny/cli/output/print";
import { present } from "@destiny/core/kernel/invariant";
import { VALUE_BYTES_MAX } from "@destiny/core/service/storage/entries";
import { sharedCores } from "@destiny/experiments/calibrate/shared-cores";
import { faultsOf } from "@destiny/node/genesis/check-genesis";
import { LIST_REPLICAS_MAX } from "@destiny/operator/init/init-cluster";
import { ALL_PROTOCOLS, loadedProtocol } from "@destiny/protocols/catalogue";
import { Command, InvalidArgumentError, Option } from "commander";

const EXAMPLES = `
Examples:
  destiny sim-links --calls 32
  destiny sim-links --system dqpbft --replicas 4 --mbit 50 --rtt 150 --burst 30
  destiny sim-links --bytes 100000 --no-flow-control

Prints one line of JSON. ofLimit is the share of one link's rate that arrives as acknowledged values, and copies is the bytes
that replicas sent over the necessary bytes. Replicas have the settings of destiny init, and clients those of connect().
Without --cores, processors are never the limit.`;

interface LinksOptions extends Omit<LinksScenario, "protocol" | "machine"> {
  readonly cores?: number;
  readonly system: string;
  readonly timeline?: true;
  readonly messages?: true;
}

const readReplica = whole(0, 0xffff);
const readRate = decimal(0.1, 1_000);

/** `destiny sim-links`: simulates a cluster whose links are its limit. */
export function simLinksCommand(): Command {
  const protocols = ALL_PROTOCOLS.map(({ name }) => name);
  return new Command("sim-links")
    .description("simulate puts on links of a limited rate, with the production client, queues and timers")
    .addOption(new Option("-p, --system <name>", "the protocol").choices(protocols).default("destiny"))
    .addOption(replicasOption().default(7))
    .option("--mbit <rate>", "each replica's link, in each direction", readRate, 20)
    .option("--rtt <ms>", "the round trip between any two machines", decimal(0, 2_000), 0.2)
    .option("-c, --clients <n>", "connections", whole(1, 1_000), 14)
    .option("--calls <n>", "puts that each client has under way", whole(1, 10_000), 8)
    .option("--bytes <n>", "size of each value", orSize(whole(1, VALUE_BYTES_MAX)), 4_096)
    .option("--warmup <seconds>", "virtual time before the measurement", whole(0, 600), 15)
    .option("--seconds <n>", "virtual time of the measurement", whole(1, 600), 20)
    .option("-s, --seed <n>", "the seed of all random choices", whole(0, 0xffff_ffff), 1)
    .option("--spread", "client i names replica i mod n as its coordinator")
    .option("--thin <id:mbit>", "one replica with another rate", readThin)
    .option("--loss <percent>", "packets for replicas that are lost", decimal(0, 20))
    .option("--cut <a-b,c-d>", "pairs of replicas that lose all messages after the warm-up", readPairs)
    .option("--kill <id>", "a replica that crashes after the warm-up", readReplica)
    .option("--away <id>", "a replica that is down during the warm-up", readReplica)
    .option(
      "--burst <megabytes>",
      "what one more client puts at once after the warm-up",
      orSize(decimal(0.1, 1_000), 1_000_000),
    )
    .option(
      "--offer <puts>",
      "after the warm-up, begin this many puts a second without waiting",
      whole(1, 100_000),
    )
    .option("--cores <n>", "all replicas share this many cores, as on one computer", whole(1, 1_024))
    .option("--no-flow-control", "give each connection a single queue, and replicas no measurements of links")
    .option("--timeline", "first print a line for each second")
    .option("--messages", "add the number and the kilobytes of each kind of message")
    .addHelpText("after", EXAMPLES)
    .action(simLinks);
}

async function simLinks(options: LinksOptions): Promise<void> {
  const { system, replicas, thin, kill, away, cores, bytes, cut = [] } = options;
  // Throws if no cluster can have this protocol and size.
  faultsOf(system, replicas, 0);
  const unknown = [thin?.replica, kill, away, ...cut.flat()].find((id = 0) => id >= replicas);
  if (unknown !== undefined)
    throw new UsageError(`there is no replica ${unknown}: ids are 0 to ${replicas - 1}`);

  const print = ({ messages, ...result }: LinksResult): void =>
    printLine(JSON.stringify({ ...result, ...(options.messages && { messages }) }));
  const protocol = present(loadedProtocol(system), "a protocol of the catalogue");
  const hasListCertificates = replicas <= LIST_REPLICAS_MAX;
  const shared = cores && { machine: sharedCores({ protocol, replicas, cores, bytes, hasListCertificates }) };
  print(await simulateLinks({ ...options, protocol, ...shared }, options.timeline && print));
}

function readThin(text: string): LinksScenario["thin"] {
  const [, replica, mbit] = /^(\d+):(.+)$/.exec(text) ?? [];
  if (replica === undefined || mbit === undefined)
    throw new InvalidArgumentError("Give a replica and a rate, such as 0:4.");
  return { replica: readReplica(replica), mbit: readRate(mbit) };
}

function readPairs(text: string): LinksScenario["cut"] {
  if (!/^\d+-\d+(,\d+-\d+)*$/.test(text))
    throw new InvalidArgumentError("Give pairs of replicas, such as 0-1,2-3.");
  return text.split(",").map((pair) => pair.split("-").map(readReplica));
}
