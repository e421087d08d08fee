import { expect, test } from "vitest";
import { AddressQuotas } from "./address-quotas.ts";

/** Takes as many places as the address gets. */
function fill(quotas: AddressQuotas, address: string): (() => void)[] {
  const places = [];
  while (quotas.hasRoom(address)) places.push(quotas.take(address));
  return places;
}

test("each address gets half of the free places, until none is free", () => {
  const quotas = new AddressQuotas(8);
  const taken = [1, 2, 3, 4, 5, 6].map((host) => fill(quotas, `192.0.2.${host}`));
  expect(taken.map(({ length }) => length)).toEqual([8, 4, 2, 1, 1, 0]);
  for (const free of taken.flat()) free();
  expect(fill(quotas, "192.0.2.1")).toHaveLength(8);
});

test("the addresses of one IPv6 network count as one", () => {
  const quotas = new AddressQuotas(8);
  const addresses = ["2001:db8::1", "2001:db8::2", "2001:db8:0:1::1"];
  expect(addresses.map((address) => fill(quotas, address).length)).toEqual([8, 0, 4]);
});
