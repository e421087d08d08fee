import { expect, test } from "vitest";
import { defaultListen, formatAddress, parseAddress, parseListen } from "./address.ts";

test.each([
  ["Signer-0.Example.org", "signer-0.example.org:7400", "*:7400"],
  ["localhost:1", "localhost:1", "localhost:1"],
  ["192.0.2.1:65535", "192.0.2.1:65535", "192.0.2.1:65535"],
  ["[2001:DB8::1]:7", "[2001:db8::1]:7", "[2001:db8::1]:7"],
])("%s is dialled as %s, and listens on %s", (text, dialled, listen) => {
  const address = parseAddress(text);
  expect(formatAddress(address)).toBe(dialled);
  expect(defaultListen(address)).toEqual(parseListen(listen));
});

test.each(["", ":7400", "a:0", "a:65536", "a b", "tcp://a:1", "[a]:1", "0.0.0.0:7400", "[::]:7400", "*"])(
  "%j is no address for a card",
  (text) => expect(() => parseAddress(text)).toThrow(/--address/),
);
