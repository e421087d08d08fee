import { expect, test } from "vitest";
import { readAdministrators } from "./administrators.ts";
import { movedAddresses, parseAddress } from "./moved-addresses.ts";

test("a move keeps the distances of the ports, and leaves a gateway on loopback out of the description", () => {
  const at = (port: number, host = "127.0.0.1") => ({ host, port });
  const old = { mesh: at(7_100), client: at(7_101), http: at(7_102), status: null };
  expect(movedAddresses(old, parseAddress("[::1]:7200")).http).toEqual(at(7_202, "::1"));
  expect(movedAddresses(old, parseAddress("DB7"))).toEqual({
    mesh: at(7_100, "db7"),
    client: at(7_101, "db7"),
    http: null,
    status: null,
  });
  expect(() => movedAddresses(old, parseAddress("db7:65535"))).toThrow("another port");
  for (const text of ["", "http://db7", "db7:0", "db7:70000", "0.0.0.0", "::"])
    expect(() => parseAddress(text), text).toThrow("Give the host");
});

test("several administrators need a threshold that they can reach", () => {
  const keys = ["a".repeat(64), "b".repeat(64)];
  expect(readAdministrators([keys.join().toUpperCase()], 2)).toEqual({ keys, threshold: 2 });
  expect(readAdministrators([], undefined)).toBeUndefined();
  expect(() => readAdministrators(keys, undefined)).toThrow("--threshold");
  expect(() => readAdministrators(keys, 3)).toThrow("2 administrators are named");
  expect(() => readAdministrators(["ada"], 1)).toThrow("neither a file nor an id");
});
