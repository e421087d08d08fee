import type { AddressInfo } from "node:net";
import { parentPort } from "node:worker_threads";
import type { Route } from "@destiny/node/network/relay-protocol";
import { createRelay } from "./relay.ts";

// The relay's thread. It tells its port first, and then asks its parent for the route of each call. The answers come in the same order.

const asking: ((route: Route | null) => void)[] = [];
parentPort?.on("message", (route: Route | null) => asking.shift()?.(route));

const relay = createRelay(
  (call) =>
    new Promise((resolve) => {
      asking.push(resolve);
      parentPort?.postMessage(call);
    }),
);
relay.listen(0, "127.0.0.1", () => parentPort?.postMessage((relay.address() as AddressInfo).port));
