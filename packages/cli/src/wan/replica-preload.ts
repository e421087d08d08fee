import { divertConnections } from "@destiny/client/open-tls";
import { dialRelay } from "./dial-relay.ts";

// Node loads this module before a replica's program, if the replica runs under `--wan`. The option that names it carries the settings.

const option = process.execArgv.find((each) => each.includes("/replica-preload.js?")) ?? "";
const settings = new URLSearchParams(option.split("?").at(-1));
const relayPort = Number(settings.get("relay"));
const from = { member: Number(settings.get("member")) };

divertConnections(({ host, port }, signal) => dialRelay(relayPort, { from, host, port }, signal));
