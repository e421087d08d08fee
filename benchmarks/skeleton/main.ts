// One server process of the skeleton: a signer or a replica. The skeleton does the work that Destiny's normal case cannot avoid, and
// nothing else: TLS, clients' signatures, a signer process with a synced log for each replica, hashes, and proofs of execution. It has
// no state tree, checkpoints, limits or fault handling, so it is a lower bound for measurements and not a usable system.
import { once } from "node:events";
import { fdatasyncSync, fsyncSync, openSync, writeSync } from "node:fs";
import { type AddressInfo, createServer, type Server } from "node:net";
import { join } from "node:path";
import { frameOf, type Plan, readFrames, signerKey } from "./common.ts";
import { serveReplica } from "./replica.ts";

const LOG_BYTES = 32 * 1_048_576;

/** Syncs each record, a digest and its batch, to a preallocated circular log. Then signs it for the D-instance and the O-instance. */
function serveSigner({ id, folder }: Plan): Server {
  const log = openSync(join(folder, `log-${id}`), "w");
  writeSync(log, Buffer.alloc(LOG_BYTES));
  fsyncSync(log);
  const { sign } = signerKey(id);
  let end = 0;
  const certify = (record: Buffer): Buffer => {
    if (end + record.length > LOG_BYTES) end = 0;
    end += writeSync(log, record, 0, record.length, end);
    fdatasyncSync(log);
    const digest = record.subarray(0, 32);
    return frameOf(sign(digest), sign(digest));
  };
  const server = createServer((host) => readFrames(host, (record) => host.write(certify(record))));
  return server.listen(join(folder, `signer-${id}`));
}

const [plan] = (await once(process, "message")) as [Plan];
const server = plan.role === "signer" ? serveSigner(plan) : serveReplica(plan);
await once(server, "listening");
process.on("disconnect", () => process.exit());
process.send?.((server.address() as Partial<AddressInfo>).port ?? 0);
