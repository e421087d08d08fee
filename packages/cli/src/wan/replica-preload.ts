import { divertConnections } from "@destiny/client/open-tls";
import { dialRelay } from "./dial-relay.ts";

// Node loads this module before a replica's program, if the replica runs under `--wan`. The module's URL carries the settings.

const settings = new URL(import.meta.url).searchParams;
const relayPort = Number(settings.get("relay"));
const from = { member: Number(settings.get("member")) };

divertConnections(({ host, port }, signal) => dialRelay(relayPort, { from, host, port }, signal));
