// `node:assert` with fixed messages. Node's quote the source file, and differ between its versions.
import { countSizeSteps, countSteps } from "../../metering/counting.ts";
import { test } from "../patterns/regexp-methods.ts";
import { textOf } from "./conversions.ts";
import { isDeepEqual, isLooselyEqual } from "./deep-equal.ts";
import { sizeOf } from "./node-calls.ts";
import { type Members, withUnlisted } from "./unlisted.ts";

type Test = (actual: unknown, expected: unknown) => boolean;

const ERROR_STEPS = 1_500;

class AssertionError extends Error {
  override name = "AssertionError";
  code = "ERR_ASSERTION";

  constructor({ message, actual, expected, operator }: Members = {}) {
    countSizeSteps(ERROR_STEPS);
    super(textOf(message ?? `assert.${textOf(operator)}() has failed`));
    Object.assign(this, { actual, expected, operator, generatedMessage: message === undefined });
  }
}

function fail(details: Members): never {
  throw details["message"] instanceof Error ? details["message"] : new AssertionError(details);
}

function matches(pattern: RegExp, text: string): boolean {
  return pattern.test === RegExp.prototype.test ? test(pattern, text) : pattern.test(text);
}

function assertions(isStrict: boolean): object {
  const tests: [string, string, Test][] = [
    ["equal", "notEqual", isStrict ? Object.is : isLooselyEqual],
    ["strictEqual", "notStrictEqual", Object.is],
    ["deepEqual", "notDeepEqual", (one, other) => isDeepEqual(one, other, isStrict)],
    ["deepStrictEqual", "notDeepStrictEqual", (one, other) => isDeepEqual(one, other, true)],
  ];
  const members: Members = {};
  const add = (operator: string, holds: Test): void => {
    members[operator] = (actual: unknown, expected: unknown, message: unknown) => {
      countSteps(5 + sizeOf(actual) / 4);
      if (!holds(actual, expected)) fail({ message, actual, expected, operator });
    };
  };
  for (const [name, opposite, holds] of tests) {
    add(name, holds);
    add(opposite, (actual, expected) => !holds(actual, expected));
  }
  add("match", (text, pattern) => typeof text === "string" && matches(pattern as RegExp, text));
  add("doesNotMatch", (text, pattern) => typeof text === "string" && !matches(pattern as RegExp, text));
  const ok = (actual: unknown, message: unknown): void => {
    if (!actual) fail({ message, actual, expected: true, operator: "ok" });
  };
  Object.assign(ok, members, {
    ok,
    AssertionError,
    fail: (message: unknown) => fail({ message, operator: "fail" }),
  });
  return withUnlisted("assert", ok);
}

/** `node:assert` and `node:assert/strict`. */
export function assertModules(): Record<string, object> {
  const strict = assertions(true);
  return {
    assert: Object.assign(assertions(false), { strict }),
    "assert/strict": Object.assign(strict, { strict }),
  };
}
