// The ledger on a cluster of four, whose replicas run a program of their own.
import { fileURLToPath } from "node:url";
import { runCluster } from "../run-cluster.ts";
import { ledger } from "./service.ts";

const program = fileURLToPath(new URL("replica.js", import.meta.url));
const plan = { service: ledger, foundedBy: (issuer: string) => ({ issuer }) };
await runCluster(plan, { program }, new URL("client.js", import.meta.url));
