import { findProtocol } from "@destiny/core/catalogue";
import { present } from "@destiny/core/kernel/invariant";
import { expect, test } from "vitest";
import { simulateLinks } from "./simulate-links.ts";

test.each(["destiny", "rcc"])(
  "%s: eight clients of one replica spread evenly over four slow links within four seconds",
  async (name) => {
    const { clientsAt, errors, viewChanges } = await simulateLinks({
      ...{ protocol: present(findProtocol(name), "a protocol"), replicas: 4, seed: 1, mbit: 4, rtt: 1 },
      ...{ clients: 8, calls: 8, bytes: 10_000, warmup: 0, seconds: 4, flowControl: true },
    });
    expect({ clientsAt, errors, viewChanges }).toEqual({
      clientsAt: [2, 2, 2, 2],
      errors: {},
      viewChanges: 0,
    });
  },
);
