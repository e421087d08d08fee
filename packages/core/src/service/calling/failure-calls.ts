// Implements the members of a context that concern failures.
import { checkOptionNames, type OptionNames } from "../../kernel/options.ts";
import { rulesOf } from "../../kernel/rules.ts";
import {
  decodeFailure,
  FAILURE_LIMITS,
  type FailureAction,
  type FailureOptions,
  type FailurePage,
  numberOfFailure,
} from "../interface/failures.ts";
import { type Invocation, withFailures } from "../interface/invocation.ts";
import { InvalidArguments } from "../interface/service.ts";
import { countSize } from "../values/function-guard.ts";
import { SIZE_STEPS } from "../values/work.ts";

const OPTIONS: OptionNames<FailureOptions> = {
  name: true,
  source: true,
  after: true,
  limit: true,
  anyCaller: true,
};

/** Implements `context.failures`. */
export function listFailures(options: FailureOptions | undefined, invocation: Invocation): FailurePage {
  const { pageMax } = FAILURE_LIMITS;
  checkLevel("failures", invocation);
  checkOptionNames(options, OPTIONS, (message) => new Error(`failures: ${message}`));
  const { name, source, after, limit = pageMax, anyCaller } = options ?? {};
  for (const [option, value] of Object.entries({ name, source })) {
    if (value !== undefined && typeof value !== "string")
      throw new Error(`failures: ${option} must be a text`);
    countSize(SIZE_STEPS.character * (value?.length ?? 0));
  }
  if (!Number.isInteger(limit) || limit < 1 || limit > pageMax)
    throw new Error(`failures: limit must be a whole number from 1 to ${pageMax}`);
  const last = after === undefined || after === null ? 0 : numberOfFailure(after);
  if (last === undefined) throw new Error("failures: after must be the next of an earlier page");

  const page = withFailures(invocation).listFailures(
    { name, source, after: last, limit },
    anyCaller === true,
  );
  // The replica's own list must not reach the service's realm.
  const failures = Array.from(page.failures, (each) => {
    countSize(SIZE_STEPS.failure + SIZE_STEPS.writtenByte * each.error.length);
    countSize(SIZE_STEPS.decodedByte * each.command.length);
    return decodeFailure(each);
  });
  return { failures, next: page.next };
}

/** Implements `context.repeatFailure` and `context.dismissFailure`. */
export function settleFailure(action: FailureAction, given: unknown, invocation: Invocation): boolean {
  const member = `${action}Failure`;
  checkLevel(member, invocation);
  const isOfAnyCaller = Object(given).anyCaller === true;
  const id: unknown = isOfAnyCaller ? Object(given).id : given;
  const number = numberOfFailure(id);
  if (number === undefined)
    throw new Error(`${member}: the argument must be an id from context.failures, such as "failure-17"`);
  const isFound = withFailures(invocation).settleFailure(action, number, isOfAnyCaller);
  if (isFound !== null) return isFound;
  throw new InvalidArguments(
    `${member}: ${id} is no failure of the caller's organisation. ` +
      `A service that has checked this caller's right writes ${member}({ id, anyCaller: true })`,
  );
}

function checkLevel(member: string, invocation: Invocation): void {
  countSize(SIZE_STEPS.cancellation);
  if (!rulesOf(invocation).keptFailures)
    throw new Error(`${member}: the cluster keeps failures only from feature level 10 on`);
}
