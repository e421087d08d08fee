import { expect, test } from "vitest";
import { encodeJson } from "./canonical-json.ts";
import { failureText } from "./failure-text.ts";

class Rejected extends Error {
  readonly code = "TOO_LITTLE";
}

function thrownBy(run: () => unknown): unknown {
  try {
    run();
  } catch (error) {
    return error;
  }
  throw new Error("it throws nothing");
}

test("the text of a service's own error is shortened and made valid UTF-8", () => {
  expect(failureText(new Error("a has too little"))).toBe("a has too little");
  expect(failureText(new Rejected("a has too little"))).toBe("a has too little");
  expect(failureText("a has too little")).toBe("a has too little");
  expect(failureText(thrownBy(() => encodeJson({ at: new Date(0) })))).toContain("is not plain data");
  expect(failureText(new Error("x".repeat(5_000)))).toHaveLength(1_000);
  expect(failureText(new Error("\ud83d"))).toBe("\uFFFD");
});

test("error texts that differ between versions of Node are left out", () => {
  const account: { readonly balance?: { readonly amount: number } } = {};
  expect(failureText(thrownBy(() => (account.balance as { readonly amount: number }).amount))).toBe(
    "the service threw a TypeError",
  );
  expect(failureText(thrownBy(() => JSON.parse("{")))).toBe("the service threw a SyntaxError");
  expect(failureText(Object.assign(new Error("words of a library"), { code: "ERR_INVALID_STATE" }))).toBe("");
});

test("a thrown value that cannot be inspected has no text", () => {
  const error = new Error("x");
  Object.defineProperty(error, "message", { get: () => JSON.parse("{") });
  for (const thrown of [undefined, null, 7, {}, error]) expect(failureText(thrown)).toBe("");
});
