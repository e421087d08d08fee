// The built-in store on a cluster of four.
import { runCluster } from "../run-cluster.ts";

await runCluster({}, {}, new URL("client.js", import.meta.url));
