import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import type { AddressInfo } from "node:net";
import { issueCertificate } from "@destiny/testkit/gateway/test-certificates";
import { expect, onTestFinished, test, vi } from "vitest";
import { destroyWhenStalled } from "./stall.ts";

/** More than the system's buffers take. */
const STEP_BYTES = 8_000_000;

test.each(["http", "https"])(
  "one long write over %s lasts while its client reads, and ends when the client stops",
  async (scheme) => {
    const authority = await issueCertificate("authority");
    const { cert, key } = await issueCertificate("server", authority);
    const server = scheme === "http" ? http.createServer() : https.createServer({ cert, key });
    onTestFinished(() => void server.close().closeAllConnections());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const url = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const request = scheme === "http" ? http.get(url) : https.get(url, { ca: authority.cert });
    const [, response] = await once(server, "request");
    response.write(Buffer.alloc(8 * STEP_BYTES));
    const parts = (await once(request, "response"))[0][Symbol.asyncIterator]();
    vi.useFakeTimers({ toFake: ["setInterval"] });
    onTestFinished(() => void vi.useRealTimers());
    destroyWhenStalled(response, 1_000);
    for (let step = 0; step < 3; step += 1) {
      for (let bytes = 0; bytes < STEP_BYTES;) bytes += (await parts.next()).value.length;
      vi.advanceTimersByTime(400);
      expect(response.destroyed).toBe(false);
    }
    vi.advanceTimersByTime(1_000);
    expect(response.destroyed).toBe(true);
    await parts.return();
  },
);
