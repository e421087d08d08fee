import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { GatewayBed } from "@destiny/testkit/gateway/gateway-bed";
import { StoreInMemory } from "@destiny/testkit/state/store-in-memory";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { BearerToken } from "./bearer-token.ts";

const TOKEN = "0123456789abcdef+/=";
const folder = mkdtempSync(join(tmpdir(), "destiny-token-"));
afterAll(() => rmSync(folder, { recursive: true }));

function read(content: string | Uint8Array): BearerToken {
  writeFileSync(join(folder, "token"), content);
  return BearerToken.read(join(folder, "token"));
}

test("a token file may be saved in any usual way", () => {
  for (const content of [TOKEN, `${TOKEN}\n`, `\ufeff ${TOKEN}\r\n\r\n`, `Bearer ${TOKEN}`])
    expect(read(content).matches(TOKEN)).toBe(true);
});

test.each([
  `"${TOKEN}"`,
  `“${TOKEN}”`,
  `TOKEN=${TOKEN}`,
  `export Api_Token='${TOKEN}'`,
  `token: ${TOKEN}`,
  `Authorization: Bearer ${TOKEN}`,
])("the line %s gives the bare token, and a caller may also send the line", (line) => {
  const token = read(`#old-token-of-some-length\r${line} # ours\r`);
  const given = [TOKEN, line, "#old-token-of-some-length", "old-token-of-some-length"];
  expect(given.map((each) => token.matches(each))).toEqual([true, true, false, false]);
});

test.each(["k7Qp=2vX9mL4zR8wT", "k7Qp2vX9mL4zR8w=T", "'k7Q!p2vX9mL4zR8w", 'k7Q!p2vX9mL4zR8w"'])(
  "a file with only the password %s has that whole password as its token",
  (password) => {
    for (const content of [`${password}\n`, `Bearer ${password}`]) {
      const token = read(content);
      expect([password, password.slice(1), password.slice(5)].map((each) => token.matches(each))).toEqual([
        true,
        false,
        false,
      ]);
    }
  },
);

const HEX = "5f".repeat(32);

test("a comment revokes the last token, whatever that looks like", () => {
  expect(read("# correct-horse-battery").matches("correct-horse-battery")).toBe(false);
});

test("generated and declared tokens are read side by side, and the log names their lines", () => {
  const tokens = [
    HEX,
    "3b241101-e2bb-4255-8caf-4136c566a962",
    "k7Q!p2vX9mL4zR8w",
    "Kuvo7Reximat+UPOLasedw==",
  ];
  const declared = ["//Qp2vX9mL4zR8wTk7Qp2w==", "#k7Qp2vX9mL4zR8wT"];
  const token = read(["# ours", ...tokens, "", ...declared.map((each) => `TOKEN=${each}`)].join("\n"));
  expect([...tokens, ...declared].filter((each) => !token.matches(each))).toEqual([]);
  const log = { info: vi.fn(), warn: vi.fn() };
  token.follow(log)();
  expect(log.info.mock.calls).toEqual([[{ tokens: 6, lines: [2, 3, 4, 5, 7, 8] }, "the token file is read"]]);
});

test.each(["#", "# "])("%j before a token revokes it, also if it is the last", (mark) => {
  for (const others of ["", TOKEN]) {
    for (const revoked of [HEX, "q3Zx+7Lw0bN5kT2/yHc9RfVd1sJmP8uGe4AoXiB6WnE="]) {
      const token = read(`${mark}${revoked}\n${others}`);
      const matches = [revoked, mark + revoked, TOKEN].map((each) => token.matches(each));
      expect(matches).toEqual([false, false, others !== ""]);
    }
  }
});

test("an invalid file keeps the earlier tokens, and a changed file replaces them without a signal", async () => {
  const token = read(TOKEN);
  const fresh = "f".repeat(32);
  const log = { info: vi.fn(), warn: vi.fn() };
  const end = vi.fn();
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  onTestFinished(token.follow(log));
  token.onRevoked(TOKEN, end);
  writeFileSync(join(folder, "token"), "");
  process.emit("SIGHUP", "SIGHUP");
  await vi.waitFor(() => expect(log.warn).toHaveBeenCalledOnce(), 60_000);
  expect([token.matches(TOKEN), end.mock.calls.length]).toEqual([true, 0]);
  expect(() => token.check(`Bearer ${fresh}`)).toThrow("token file cannot be used");
  writeFileSync(join(folder, "token"), fresh);
  vi.advanceTimersByTime(1_000);
  await vi.waitFor(() => expect(end).toHaveBeenCalledOnce(), 60_000);
  expect([token.matches(TOKEN), token.matches(fresh)]).toEqual([false, true]);
});

test.each([
  ["", "has no token"],
  ["secret", "characters, and has 6"],
  ["s".repeat(1_025), "characters, and has 1025"],
  [`${TOKEN}\r${TOKEN} ${TOKEN}`, "line 2, must have one token of ASCII"],
  ["DESTINY_GATEWAY_TOKEN=", "characters, and has 0"],
  ["TOKEN=$DESTINY_GATEWAY_TOKEN", "has a placeholder"],
  ...["//", ";", "--"].map((mark) => [`${TOKEN}\n${mark}${HEX}`, "line 2, begins with"]),
  [`${TOKEN}\n`.repeat(65), "may have 64"],
])("a file that has no token is refused (%#)", (content, message) => {
  expect(() => read(content)).toThrow(message);
});

test("every route for data needs the token, and the description says so without it", async () => {
  const bed = await GatewayBed.open(new StoreInMemory(), { token: new BearerToken(TOKEN) });
  onTestFinished(() => bed.close());
  const reads = [
    "/kv/a",
    "/kv",
    "/watch",
    "/events",
    "/subscribe/a",
    "/leases/1",
    "/proof/a",
    "/epochs",
    "/receipts/kv/a",
  ];
  const writes = ["/txn", "/call/a", "/leases", "/locks/a", "/relay", "/relay/1", "/receipts/txn"];
  for (const line of [...reads.map((path) => `GET ${path}`), ...writes.map((path) => `POST ${path}`)])
    expect(await bed.ask(line), line).toMatchObject({ status: 401, code: "unauthorized" });
  for (const wrong of [TOKEN, `Basic ${TOKEN}`, `Bearer ${TOKEN}x`, `Bearer ${TOKEN.slice(1)}`, "Bearer"]) {
    const { status, headers } = await bed.send("PUT /kv/a", "one", { Authorization: wrong });
    expect([status, headers.get("WWW-Authenticate")]).toEqual([401, "Bearer"]);
  }
  expect((await bed.ask("PUT /kv/a", "one", { Authorization: `bearer  ${TOKEN}` })).status).toBe(201);
  expect((await bed.ask("GET /livez")).status).toBe(200);
  expect((await bed.ask("GET /openapi.json")).body).toMatchObject({
    security: [{ bearer: [] }],
    paths: { "/receipts/kv/{key}": { put: { responses: { 401: {}, 409: {} } } } },
  });
});
