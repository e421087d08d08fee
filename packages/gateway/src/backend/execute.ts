import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import type { Outcome } from "@destiny/core/wire/clients/reply";
import { HttpError, httpErrorOfOutcome } from "../http/http-error.ts";
import type { GatewayReply, RouteContext } from "./backend.ts";

/** An operation's outcome, and the headers that say where the operation is in the order. */
interface Executed {
  readonly outcome: Outcome;
  readonly headers: Readonly<Record<string, string>>;
}

/**
 * Submits a command or answers a query under the gateway's key, and returns the outcome. Rejects like
 * `GatewayBackend.execute` and `Reads.read`.
 */
export function executeOutcome(
  kind: OperationKind,
  body: Uint8Array,
  context: RouteContext,
): Promise<Executed> {
  context.trace?.onSent(context.backend.service().caller, kind, body);
  return submit(kind, body, context).then((reply) => {
    context.trace?.onAnswered(reply.times);
    return { outcome: reply.outcome, headers: headersOf(reply, context) };
  });
}

/** As {@link executeOutcome}, and rejects with an {@link HttpError} if the operation has failed. */
export function execute(
  kind: OperationKind,
  body: Uint8Array,
  context: RouteContext,
): Promise<Pick<Executed, "headers"> & { readonly result: Uint8Array }> {
  return executeOutcome(kind, body, context).then(({ outcome, headers }) => {
    if (!outcome.ok) throw httpErrorOfOutcome(outcome);
    return { result: outcome.result, headers };
  });
}

/** `keyedOperation` is the operation that `context.keyed` has made of the body. */
function submit(
  kind: OperationKind,
  body: Uint8Array,
  context: RouteContext,
  keyedOperation?: Uint8Array,
): Promise<GatewayReply> {
  const { backend, deadlineMillis, isUrgent, resultBytesMax, localAfter, address, keyed, onReceipt } =
    context;
  if (keyed !== undefined && kind === OperationKind.Command && keyedOperation === undefined) {
    return keyed.submit(
      body,
      deadlineMillis,
      (operation, millis) => submit(kind, body, { ...context, deadlineMillis: millis }, operation),
      onReceipt !== undefined,
    );
  }
  const operation = keyedOperation ?? encodeOperation(kind, body);
  if (onReceipt !== undefined) {
    return backend.executeForReceipt(operation, deadlineMillis).then((reply) => {
      onReceipt(reply);
      return reply;
    });
  }
  return kind === OperationKind.Query
    ? backend.reads.read(operation, deadlineMillis, localAfter ?? null, address)
    : backend.reads.alsoAsBarrier(backend.execute(operation, deadlineMillis, isUrgent, resultBytesMax));
}

/** The headers that say where an operation is in the order. */
export function headersOf(reply: GatewayReply, { backend }: RouteContext): Executed["headers"] {
  return {
    "Destiny-Seq": String(reply.seq),
    "Destiny-Entry": String(reply.entry),
    "Destiny-Token": backend.reads.tokens.format(reply),
  };
}

/**
 * For a request that needs several operations: returns a function that gives a context with the time that is
 * left of the request's deadline. That function throws an {@link HttpError} once no time is left.
 */
export function sharingDeadline(context: RouteContext): () => RouteContext {
  const { timing } = context.backend;
  const deadline = timing.runningMillis() + context.deadlineMillis;
  return () => {
    const deadlineMillis = Math.floor(deadline - timing.runningMillis());
    if (deadlineMillis > 0) return { ...context, deadlineMillis };
    const message = "The deadline has passed, and the request has changed no key. Repeat the request.";
    throw new HttpError(504, "not-sent", message, { "Retry-After": "1" });
  };
}
