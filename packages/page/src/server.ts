import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import type { DataQuestion, DataReport } from "@destiny/node/data/data-report";
import type { LiveReport, SlotReport } from "@destiny/node/live/live-report";

/** What can be done to a replica whose process the server runs. */
export type Action = "stop" | "kill" | "freeze" | "resume" | "start";

/** Where a command came to be in the global order. */
export interface OrderPosition {
  readonly seq: number;
  readonly entry: number;
}

/** The answer to a call of the service. */
export interface Called {
  readonly result: unknown;
  /** The key of the gateway that made the call. */
  readonly caller: string | null;
  readonly place: OrderPosition;
}

const KEY_STORE = "destiny-key";
/** For the first answer; later ones come every second. */
const TIMEOUT_MILLIS = 5_000;

/**
 * The secret that `destiny up` prints in the page's address: whoever has it may change things. Null without
 * one.
 */
export const key: string | null = takeKey();

/** The headers of every request to the server. */
export const KEY_HEADERS: Record<string, string> = key === null ? {} : { "Destiny-Key": key };

/** It leaves the address bar, and stays with this tab. */
function takeKey(): string | null {
  const given = new URLSearchParams(location.hash.slice(1)).get("key");
  if (given !== null) {
    sessionStorage.setItem(KEY_STORE, given);
    history.replaceState(null, "", location.pathname);
  }
  return sessionStorage.getItem(KEY_STORE);
}

/** A browser loads nothing when only the fragment changes, as when the printed address is pasted into an open tab. */
export function reloadOnNewKey(): void {
  addEventListener("hashchange", () => takeKey() === key || location.reload());
}

export async function fetchLive(): Promise<LiveReport> {
  return (await call("/live")).json();
}

/** What became of a slot of the global order. */
export async function fetchSlot(seq: number): Promise<SlotReport> {
  return (await call(`/batches/${seq}`)).json();
}

/** Sets a key, and says where in the order that is. */
export async function putKey(name: string, value: string): Promise<OrderPosition> {
  const path = `/kv/${encodeURIComponent(name)}`;
  const { headers } = await call(path, { method: "PUT", body: value }, 60_000);
  return placeOf(headers);
}

/** The name, version and calls of the cluster's own service. */
export async function fetchService(): Promise<ServiceFacts> {
  return (await call("/call")).json();
}

/** Reads a page of a replica's data. Only the server of `destiny up` answers, and only with the key. */
export async function fetchData(question: DataQuestion): Promise<DataReport> {
  const response = await call("/data", { method: "POST", body: JSON.stringify(question) }, 60_000);
  const answer: DataReport | { readonly unavailable: string } = await response.json();
  if ("unavailable" in answer) throw new Error(answer.unavailable);
  return answer;
}

/** Calls a command or query. `argument` is JSON, or empty for no argument. */
export async function callService(name: string, argument: string): Promise<Called> {
  const response = await call(
    `/call/${encodeURIComponent(name)}`,
    { method: "POST", body: argument },
    60_000,
  );
  const { headers } = response;
  return { result: await response.json(), caller: headers.get("Destiny-Caller"), place: placeOf(headers) };
}

function placeOf(headers: Headers): OrderPosition {
  return { seq: Number(headers.get("Destiny-Seq")), entry: Number(headers.get("Destiny-Entry")) };
}

/** Stops, kills, freezes, resumes or starts a replica. */
export async function control(replica: number, action: Action): Promise<void> {
  await call(`/replicas/${replica}/${action}`, { method: "POST" }, 60_000);
}

/** Begins a change of members: `add`, `N/replace` or `N/remove`. The live report has its progress. */
export async function changeMembers(path: string): Promise<void> {
  await call(`/members/${path}`, { method: "POST" });
}

/** Has the server write commands for show, or ends that. */
export async function switchTraffic(on: boolean): Promise<void> {
  await call(`/traffic/${on ? "start" : "stop"}`, { method: "POST" }, 60_000);
}

/** Rejects with the server's own sentence if it refuses. */
async function call(
  path: string,
  init: RequestInit = {},
  timeout: number = TIMEOUT_MILLIS,
): Promise<Response> {
  const signal = AbortSignal.timeout(timeout);
  // Relative to the page, which a proxy may serve under a prefix.
  const response = await fetch(`.${path}`, { ...init, headers: KEY_HEADERS, signal }).catch(
    (cause: unknown) => {
      throw new Error("This page's server did not answer.", { cause });
    },
  );
  if (response.ok) return response;
  const { error } = (await response.json().catch(() => ({}))) as { error?: { message?: string } };
  throw new Error(error?.message ?? `The server answered with status ${response.status}.`);
}
