import { afterEach, expect, test, vi } from "vitest";
import { gatewayAddressOf } from "./connect.ts";

afterEach(() => vi.unstubAllGlobals());

test.each([
  [undefined, "https://db.example.org/", true],
  [undefined, "http://127.0.0.1:7102/", true],
  [undefined, "http://db.example.org/", false],
  ["http://localhost:5173", "http://db.example.org/", false],
  ["https://db.example.org", "http://db.example.org/", false],
  ["http://db.example.org", "http://db.example.org:7102/", true],
])("a page at %s may use the gateway %s: %s", (page, gateway, isAllowed) => {
  vi.stubGlobal("location", page && new URL(page));
  if (isAllowed) expect(gatewayAddressOf(gateway)).toBe(gateway);
  else expect(() => gatewayAddressOf(gateway)).toThrow("would travel in clear");
});
