// The accounts on a cluster of four, whose replicas load the service's file.
import { fileURLToPath } from "node:url";
import { runCluster } from "../run-cluster.ts";
import { accounts } from "./service.ts";

const service = fileURLToPath(new URL("service.js", import.meta.url));
const plan = { service: accounts, foundedBy: (bank: string) => ({ bank }) };
await runCluster(plan, { service }, new URL("client.js", import.meta.url));
