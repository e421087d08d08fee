import { Command } from "commander";
import { expect, test } from "vitest";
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
