import type { IncomingMessage } from "node:http";
import { expect, test } from "vitest";
import { MadeUpUsers } from "./made-up-users.ts";

const PAGE = "http://localhost:5173/";

test("during an outage, the form is a sentence that reloads itself until the roles are known", async () => {
  const answers = [() => Promise.reject(new Error("ECONNREFUSED")), async () => ["buyer"]];
  const request = { url: `/sign-in/provider?page=${PAGE}` } as IncomingMessage;
  const [during, after] = await Promise.all(
    answers.map((roles) => new MadeUpUsers("acme", [PAGE], roles).answer(request)),
  );
  expect(during).toMatchObject({ status: 503, headers: { Refresh: "3" } });
  expect(during?.body).toContain("<p>No replica answers");
  expect(after?.body).toContain('value="buyer"');
  expect(after?.headers).not.toHaveProperty("Refresh");
});
