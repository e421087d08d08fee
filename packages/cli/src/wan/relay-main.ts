import type { AddressInfo } from "node:net";
import { parentPort } from "node:worker_threads";
import type { Route } from "@destiny/node/network/relay-protocol";
import { createRelay } from "./relay.ts";

// This file is the relay's thread. It sends its port to its parent, and then asks the parent for the route of
// each call. The answers come in the order of the questions.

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
