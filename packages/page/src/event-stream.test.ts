import { expect, onTestFinished, test, vi } from "vitest";
import { EventStream } from "./event-stream.ts";

test("the stream resumes at its cursor after a proxy's 502, and starts anew only if the cursor is refused", async () => {
  const answers: [number, string][] = [
    [200, "retry: 1000\nid: c1\n\n:\n\n"],
    [502, "Bad Gateway"],
    [200, 'id: c2\ndata: "two"\n\nid: c3\ndata: "cut o'],
    [503, "busy"],
    [200, "event: failure\ndata: {}\n\n"],
    [410, "too old"],
    [200, 'id: c9\ndata: "nine"\n\n'],
  ];
  const asked: string[] = [];
  const events: string[] = [];
  const ending = new AbortController();
  vi.stubGlobal("fetch", async (url: string) => {
    asked.push(url.split("=")[1] ?? "");
    const [status, text] = answers.shift() ?? [500, ""];
    if (status === 500) ending.abort();
    return new Response(text, { status });
  });
  onTestFinished(() => void vi.unstubAllGlobals());

  const stream = new EventStream("./events", {
    onOpen: () => undefined,
    onEvent: (_, json) => events.push(json),
  });
  await stream.follow(ending.signal, 1);

  expect(asked).toEqual(["now", "c1", "c1", "c2", "c2", "c2", "now", "c9"]);
  expect(events).toEqual(['"two"', '"nine"']);
});
