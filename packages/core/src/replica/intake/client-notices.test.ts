import { expect, test } from "vitest";
import { UNMEASURED_LINKS } from "../../kernel/peer-links.ts";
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
    const notices = new ClientNotices({
      options: { self: 0, links: UNMEASURED_LINKS, transit, parameters: { statusPeriod: 1_000_000 } },
      state: { clients: { latest: () => 0, last: () => 0 } },
      orderer: { routing: { partitioned: true } },
      handler: {
        gate: { onNotice() {} },
        coordinatorOf: () => 0,
        queue: { of: () => [{ bytes: { length: bytes } }] },
      },
      window: { rate: 0 },
    } as unknown as ConstructorParameters<typeof ClientNotices>[0]);

    expect(notices.of("client").queue?.isProgressing).toBe(claims);
  },
);
