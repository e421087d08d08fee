import { defineService } from "@destiny/core/service/defining/define-service";
import { encodeOperation, OperationKind } from "@destiny/core/service/interface/operation";
import { expect, test } from "vitest";
import { declaredNameOf } from "./disagreement-record.ts";

test("a status names only functions that the service declares", () => {
  const service = defineService({ name: "s", initial: () => ({}), commands: { pay: () => 1 } }).create();
  const call = (name: string): Uint8Array =>
    encodeOperation(OperationKind.Command, Buffer.from(`["${name}",1]`));
  expect(declaredNameOf(encodeOperation(OperationKind.Receipt, call("pay")), service)).toBe("pay");
  expect(declaredNameOf(call("secret"), service)).toBeNull();
  expect(declaredNameOf(call("pay"), {})).toBeNull();
  expect(declaredNameOf(Uint8Array.of(OperationKind.Keyed), service)).toBeNull();
});
