import { Command } from "../command.ts";
import { until } from "../until.ts";

/** A running `destiny gateway`. */
export interface GatewayProcess {
  readonly command: Command;
  readonly url: string;
}

/** The flags with which `destiny gateway` does not write a token of its own. */
const ACCESS_FLAGS = /^--(token-file|trusted-ca-file|sign-in|without-token)/;

/**
 * Starts `destiny gateway` on a free port, and waits until it listens. Its callers need no token unless the
 * arguments say so. The caller ends `command`.
 */
export async function startGateway(...args: readonly string[]): Promise<GatewayProcess> {
  const access = args.some((arg) => ACCESS_FLAGS.test(arg)) ? [] : ["--without-token"];
  const command = new Command(["gateway", "--listen", "127.0.0.1:0", ...access, ...args]);
  await until(
    "the gateway listens or ends",
    () => command.stdout.includes("\n") || command.child.exitCode !== null,
  );
  const url = /https?:\/\/\S+/.exec(command.stdout)?.[0];
  if (url === undefined) throw new Error(`the gateway has not started: ${(await command.end()).stderr}`);
  return { command, url };
}

/** Waits until a gateway can serve. */
export function untilReady({ url }: GatewayProcess): Promise<void> {
  return until("the gateway is ready", async () => {
    const response = await fetch(`${url}/readyz`);
    if (!response.ok) throw new Error(await response.text());
    return true;
  });
}
