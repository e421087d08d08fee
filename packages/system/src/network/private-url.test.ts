import { expect, test } from "vitest";
import { isPrivateUrl } from "./private-url.ts";

test.each([
  ["https://db.example.org", true],
  ["http://localhost:1", true],
  ["http://127.1", true],
  ["http://[0::1]:1", true],
  ["http://db.example.org", false],
  ["http://127.0.0.1.example.org", false],
  ["http://localhost@db.example.org", false],
  ["ftp://localhost", false],
])("%s is private: %s", (url, expected) => {
  expect(isPrivateUrl(new URL(url))).toBe(expected);
});
