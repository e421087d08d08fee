import { expect, test } from "vitest";
import { AddressShares } from "./address-shares.ts";

/** Takes as many places as the address gets. */
function fill(shares: AddressShares, address: string): (() => void)[] {
  const places = [];
  while (shares.hasRoom(address)) places.push(shares.take(address));
  return places;
}

test("each address gets half of the free places, until none is free", () => {
  const shares = new AddressShares(8);
  const taken = [1, 2, 3, 4, 5, 6].map((host) => fill(shares, `192.0.2.${host}`));
  expect(taken.map(({ length }) => length)).toEqual([8, 4, 2, 1, 1, 0]);
  for (const free of taken.flat()) free();
  expect(fill(shares, "192.0.2.1")).toHaveLength(8);
});

test("the addresses of one IPv6 network count as one", () => {
  const shares = new AddressShares(8);
  const addresses = ["2001:db8::1", "2001:db8::2", "2001:db8:0:1::1"];
  expect(addresses.map((address) => fill(shares, address).length)).toEqual([8, 0, 4]);
});
