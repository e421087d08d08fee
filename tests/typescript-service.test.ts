import { expect, test } from "vitest";
import { LOADED, loadTypeScriptServices } from "./support/typescript-services.ts";

test("a service in TypeScript loads from every kind of folder", async () => {
  expect(await loadTypeScriptServices(process.execPath)).toEqual(LOADED);
});
