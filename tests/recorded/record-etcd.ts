// Records the answers of the etcd on the PATH, with which tests/gateways/etcd.test.ts compares. CONTRIBUTING.md has the command.
import { Etcd3 } from "etcd3";
import { EtcdCluster, etcdVersion } from "../../lab/benchmarks/peers/etcd-cluster.ts";
import { EtcdHistory } from "../support/etcd/etcd-history.ts";
import { jsonTranscript } from "../support/etcd/etcd-json.ts";
import { writeEtcdRecord } from "../support/etcd/etcd-record.ts";

const SEEDS = 12;
/** etcd serves watches from old revisions every 100 ms. */
const LAG_MILLIS = 400;

const version = etcdVersion();
const etcd = await EtcdCluster.start(1);
const client = new Etcd3({ hosts: etcd.leader });
const json = await jsonTranscript(etcd.leader, {});
const answers: unknown[] = [];
await new EtcdHistory(client, {
  lagMillis: LAG_MILLIS,
  omitsEmptyEnds: true,
  take: (_, answer) => answers.push(answer),
}).run(SEEDS);
writeEtcdRecord({ version, json, seeds: SEEDS, answers });
process.stdout.write(`recorded ${json.length + answers.length} answers of etcd ${version}\n`);
client.close();
etcd.stop();
