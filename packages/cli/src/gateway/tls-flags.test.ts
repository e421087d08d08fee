import { Command } from "commander";
import { expect, test } from "vitest";
import { checkExposure } from "./listen-address.ts";
import { type TlsFlags, tlsFilesOf, tlsOptions } from "./tls-flags.ts";

function parse(line: string): TlsFlags {
  const command = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
  for (const option of tlsOptions()) command.addOption(option);
  return command.parse(line.split(" "), { from: "user" }).opts();
}

test.each([
  ["--cert-file c", "needs both"],
  ["--key-file k", "needs both"],
  ["--trusted-ca-file a", "needs both"],
  ["--client-cert-auth --cert-file c --key-file k", "needs --trusted-ca-file"],
  ["--client-cert-auth=true", "needs --trusted-ca-file"],
  ["--client-cert-auth=yes", "true, false or no value"],
])("the flags %s are refused with: %s", (line, message) => {
  expect(() => tlsFilesOf(parse(line))).toThrow(message);
});

test("--client-cert-auth=false alone turns no TLS on", () => {
  expect(tlsFilesOf(parse("--client-cert-auth=false"))).toBeUndefined();
});

test("beyond loopback, client certificates replace the token, and TLS alone does not", () => {
  const check = (line: string) => () => checkExposure("--listen", { host: "0.0.0.0", port: 1 }, parse(line));
  expect(check("--cert-file c --key-file k")).toThrow("would let other machines act");
  expect(check("--cert-file c --key-file k --trusted-ca-file a")).not.toThrow();
});
