import { expect, test } from "vitest";
import { freeAddressSpace, mapBytesFor, parseAddressLimit, parseStackEnd } from "./address-space.ts";

const GIB = 2 ** 30;

test("a limit and the kernel's width are read as Linux writes them", () => {
  const limits = (soft: string): string =>
    `Limit                     Soft Limit           Hard Limit           Units
Max processes             96223                96223                processes
Max address space         ${soft}           unlimited            bytes`;
  expect(parseAddressLimit(limits("2048000000"))).toBe(2_048_000_000);
  expect(parseAddressLimit(limits("unlimited"))).toBe(Number.POSITIVE_INFINITY);
  const maps = `7fb1e0a000-7fb1e0c000 rw-p 00033000 fe:00 338944    /usr/lib/ld-linux-aarch64.so.1
7fe5a1b000-7fe5a3c000 rw-p 00000000 00:00 0                          [stack]`;
  expect(parseStackEnd(maps)).toBe(0x7f_e5a3_c000);
  expect(freeAddressSpace()).toBeGreaterThan(GIB);
});

test("a store gets a terabyte, less where there is less, and a reason where there is too little", () => {
  expect(mapBytesFor(0, 128 * 1_024 * GIB)).toBe(1_024 * GIB);
  expect(mapBytesFor(16 * GIB, 500 * GIB)).toBe(250 * GIB);
  expect(() => mapBytesFor(0, GIB)).toThrow(/may map 1.0 GiB more of memory, and a store needs 2.0 GiB/);
  expect(() => mapBytesFor(200 * GIB, 500 * GIB)).toThrow(/a store needs 800.0 GiB/);
});
