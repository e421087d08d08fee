import { Command } from "commander";
import { expect, test } from "vitest";
import { etcdOptions, etcdSettingsOf } from "./etcd-flags.ts";

function settingsOf(flag: string): object {
  const command = new Command().exitOverride().configureOutput({ writeErr: () => undefined });
  for (const option of etcdOptions()) command.addOption(option);
  return etcdSettingsOf({
    ...command.parse([flag], { from: "user" }).opts(),
    etcd: { host: "::1", port: 0 },
  });
}

test.each([
  ["--watch-progress-notify-interval=1m30.5s", { progressMillis: 90_500 }],
  ["--watch-progress-notify-interval=5", { progressMillis: 5_000 }],
  ["--experimental-watch-progress-notify-interval=250ms", { progressMillis: 250 }],
  [
    "--advertise-client-urls=HTTP://a:80/, http://[::1]:2,http://a:80",
    { clientUrls: ["http://a:80", "http://[::1]:2"] },
  ],
  ["--listen-metrics-urls=http://127.0.0.1:1/,[::1]:2", { metricsAt: [{ port: 1 }, { host: "::1" }] }],
])("%s is read", (flag, settings) => {
  expect(settingsOf(flag)).toMatchObject(settings);
});

test.each([
  ...["", "-5s", "1m30", "1.2.3s", "5ms", "999h"].map((text) => [
    `--watch-progress-notify-interval=${text}`,
    "100ms to 24h",
  ]),
  ...["", "a:1", "http://a", "http://a:99999"].map((text) => [
    `--advertise-client-urls=${text}`,
    "scheme, host and port",
  ]),
  ["--advertise-client-urls=http://0.0.0.0:1", "clients connect"],
  ["--listen-metrics-urls=https://127.0.0.1:1", "http://HOST:PORT"],
])("%s is refused", (flag, advice) => {
  expect(() => settingsOf(flag)).toThrow(advice);
});

test("a flag for etcd's API needs that API", () => {
  expect(() => etcdSettingsOf({ watchProgressNotifyInterval: 5_000 })).toThrow("needs --etcd");
});
