import { expect, test } from "vitest";
import { createHttpServer } from "./http-server.ts";

test("Node looks for late requests at least as often as their timeout", () => {
  expect(createHttpServer(200, () => undefined)).toMatchObject({
    requestTimeout: 200,
    connectionsCheckingInterval: 200,
  });
});
