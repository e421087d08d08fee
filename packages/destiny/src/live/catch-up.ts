import { checkMillis } from "@destiny/client/calls/connect-options";
import { checkOptionNames } from "@destiny/core/kernel/options";
import { Countdown } from "@destiny/system/time/running-time";
import { badArgument, DestinyError, toErrorOfQuery } from "../errors.ts";
import type { CallOptions, Transport } from "../transport.ts";

/** The function behind `db.catchUp`. `lists` waits for the live lists that the present state has sent for other pages. */
export async function catchUp(
  transport: Transport,
  lists: () => Promise<void> | undefined,
  options: Pick<CallOptions, "signal" | "timeoutMillis"> | undefined,
): Promise<void> {
  checkOptionNames(options, { signal: true, timeoutMillis: true }, badArgument);
  const { signal, timeoutMillis = transport.timeoutMillis } = options ?? {};
  if (signal !== undefined && typeof signal?.addEventListener !== "function")
    throw badArgument("signal must be an AbortSignal, such as controller.signal");
  signal?.throwIfAborted();
  if (transport.subscriptions === undefined) return;

  const givenUp = Promise.withResolvers<never>();
  const abort = (): void => givenUp.reject(signal?.reason);
  const expire = (): void =>
    givenUp.reject(new DestinyError("TIMEOUT", "the live queries have not caught up in time"));
  let timer: Countdown | undefined;
  try {
    if (timeoutMillis !== undefined)
      timer = new Countdown(checkMillis("timeoutMillis", timeoutMillis), expire);
    signal?.addEventListener("abort", abort);
    await Promise.race([transport.subscriptions.catchUp().then(lists), givenUp.promise]);
  } catch (error) {
    if (error === signal?.reason) throw error;
    throw error instanceof RangeError ? badArgument(error.message) : toErrorOfQuery(error);
  } finally {
    timer?.stop();
    signal?.removeEventListener("abort", abort);
  }
}
