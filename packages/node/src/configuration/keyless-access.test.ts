import { expect, test } from "vitest";
import { keylessAccessWarning } from "./keyless-access.ts";

const origins = ["https://app.example.org"];

test.each([
  ["127.0.0.1", {}, false],
  ["127.0.0.1", { origins, tokenFile: "token" }, true],
  ["127.0.0.1", { hostNames: ["proxy.example.org"] }, true],
  ["0.0.0.0", {}, true],
  ["0.0.0.0", { tokenFile: "token" }, false],
  ["0.0.0.0", { origins, relayOnly: true }, false],
  ["0.0.0.0", { origins, relayOnly: false }, false],
])("a gateway on %s with %j gets a warning: %s", (host, settings, warns) => {
  const address = { host, port: 1 };
  const listen = { mesh: address, client: address, http: address, status: null };
  expect(keylessAccessWarning({ listen, origins: [], ...settings }) !== undefined).toBe(warns);
});
