import type { ServiceFacts } from "@destiny/gateway/backend/service-facts";
import { useEffect, useState } from "preact/hooks";
import { fetchService } from "./server.ts";

/** An edit or an upgrade may bring other commands into force while the page is open. */
const REFRESH_MILLIS = 1_000;

/**
 * The description of the cluster's own service. Null until the server has answered, and if the description is
 * not wanted.
 */
export function useService(isWanted: boolean): ServiceFacts | null {
  const [service, setService] = useState<ServiceFacts | null>(null);
  useEffect(() => {
    if (!isWanted) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    const ask = async (): Promise<void> => {
      const found = await fetchService().catch(() => null);
      if (isOver) return;
      if (found !== null)
        setService((known) => (JSON.stringify(known) === JSON.stringify(found) ? known : found));
      timer = setTimeout(ask, REFRESH_MILLIS);
    };
    void ask();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [isWanted]);
  useEffect(() => {
    if (service !== null) document.title = `${service.name} ${service.version} · Destiny`;
  }, [service]);
  return service;
}
