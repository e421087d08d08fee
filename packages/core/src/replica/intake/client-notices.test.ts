import { expect, test, vi } from "vitest";
import { UNMEASURED_LINKS } from "../../kernel/peer-links.ts";
import { RefusalCode } from "../../wire/clients/reply.ts";
import { ClientNotices } from "./client-notices.ts";

test.each([
  { bytes: 32_768, transit: {}, claims: false },
  { bytes: 32_768, transit: { isAnySending: true }, claims: true },
  { bytes: 32_768, transit: { isBacklogged: true }, claims: true },
  { bytes: 100, transit: { isAnySending: true, isBacklogged: true }, claims: false },
  { bytes: 100, transit: { isCrowded: true }, claims: true },
])(
  "a coordinator that holds $bytes bytes, with $transit, claims progress: $claims",
  ({ bytes, transit, claims }) => {
    const context = { self: 0, links: UNMEASURED_LINKS, transit, parameters: { statusPeriod: 1_000_000 } };
    const state = { clients: { latest: () => 0, last: () => 0 }, time: { deferred: { lastOf: () => 0 } } };
    const notices = new ClientNotices(
      context as never,
      state as never,
      {
        orderer: { routing: { partitioned: true } },
        handler: {
          admissionControl: { onNotice() {}, isContendedFor: () => false },
          coordinatorOf: () => 0,
          queue: { of: () => [{ bytes: { length: bytes } }] },
        },
        batches: { window: { rate: 0 } },
      } as never,
    );

    expect(notices.of("client").queue?.isProgressing).toBe(claims);
  },
);

test.each([0, 1])(
  "a request for a credit reaches the admission control of replica 0 while replica %i is away",
  (away) => {
    const ask = vi.fn();
    const withdraw = vi.fn();
    const refuse = vi.fn();
    const notices = new ClientNotices(
      { self: 0 } as never,
      {} as never,
      {
        orderer: { routing: { away: [away] } },
        handler: { admissionControl: { ask, withdraw } },
        responder: { refuse },
      } as never,
    );
    for (const uploadBytes of [100, 0])
      notices.answer({ client: "a", isOverdue: true, requests: [], uploadBytes });
    expect([ask.mock.calls, withdraw.mock.calls]).toEqual([[["a", 100, true]], [["a", true]]]);
    expect(refuse.mock.calls.map(([, code]) => code)).toEqual(away === 0 ? [RefusalCode.NoHome] : []);
  },
);
