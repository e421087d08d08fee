import { HttpError } from "@destiny/gateway/http/http-error";
import { expect, test } from "vitest";
import { guard } from "./guard.ts";

const server = { port: 8080, key: "secret" };
const host = "127.0.0.1:8080";

/** The HTTP status with which the guard refuses a request, or 200. */
function judged(method: string, headers: Record<string, string>): number {
  try {
    guard({ method, headers }, server);
    return 200;
  } catch (error) {
    return error instanceof HttpError ? error.status : 500;
  }
}

test("the page may read and, with its key, change things", () => {
  for (const name of [host, "localhost:8080", "LocalHost:8080", "[::1]:8080"]) {
    expect(judged("GET", { host: name })).toBe(200);
    expect(judged("POST", { host: name, origin: `http://${name}`, "destiny-key": "secret" })).toBe(200);
  }
  expect(judged("PUT", { host, "destiny-key": "secret" })).toBe(200);
});

test("nobody changes anything without the key", () => {
  for (const method of ["POST", "PUT", "DELETE", "OPTIONS"]) {
    expect(judged(method, { host })).toBe(403);
    expect(judged(method, { host, "destiny-key": "Secret" })).toBe(403);
    expect(judged(method, { host, "destiny-key": "secret1" })).toBe(403);
  }
});

test("a page of another origin changes nothing, even with the key", () => {
  for (const origin of ["https://example.org", "http://127.0.0.1:8081", "https://127.0.0.1:8080", "null"]) {
    expect(judged("POST", { host, origin, "destiny-key": "secret" })).toBe(403);
  }
});

test("a foreign name that leads to this machine gets nothing, not even to read", () => {
  for (const name of ["example.org:8080", "127.0.0.1", "127.0.0.1:8081", "127.0.0.1:8080.example.org", ""]) {
    expect(judged("GET", { host: name })).toBe(421);
  }
  expect(judged("GET", {})).toBe(421);
});
