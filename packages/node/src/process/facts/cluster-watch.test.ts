import type { Client } from "@destiny/client/calls/client";
import { RefusedError } from "@destiny/client/client-errors";
import { RefusalCode } from "@destiny/core/wire/clients/reply";
import { httpErrorOf } from "@destiny/gateway/http/http-error";
import { pino } from "pino";
import { expect, onTestFinished, test } from "vitest";
import { ClusterWatch } from "./cluster-watch.ts";

test("a refusal of the gateway's own probe tells a caller 403, and not that its call may have executed", async () => {
  const refusal = new RefusedError(RefusalCode.NotAdmitted, [0, 1], "the key is not admitted", true);
  const client = { submit: () => Promise.reject(refusal) } as unknown as Client;
  const watch = new ClusterWatch(client, undefined, pino({ enabled: false }));
  onTestFinished(() => watch.close());
  const answer = (): unknown => {
    try {
      return watch.service();
    } catch (error) {
      return httpErrorOf(error);
    }
  };
  expect(answer()).toMatchObject({ status: 503, code: "starting" });
  watch.enterEpoch();
  await expect.poll(answer).toMatchObject({ status: 403, code: "not-admitted" });
});

test("facts that the cluster does not confirm are not current", async () => {
  const fail = () => Promise.reject(new Error("no answer"));
  const cluster = { featureLevel: 9, replyScheme: { kind: "threshold" } };
  const client = { cluster, submit: fail, reader: { read: fail } } as unknown as Client;
  expect(await new ClusterWatch(client, undefined, pino({ enabled: false })).isCurrent()).toBe(false);
});
