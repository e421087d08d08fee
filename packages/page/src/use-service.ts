import type { ServiceFacts } from "@destiny/node/gateway/backend/service-facts";
import { useEffect, useState } from "preact/hooks";
import { fetchService } from "./server.ts";

const RETRY_MILLIS = 1_000;
/** An upgrade may bring another version or feature level into force while the page is open. */
const REFRESH_MILLIS = 5_000;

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
      if (found !== null) setService(found);
      timer = setTimeout(ask, found === null ? RETRY_MILLIS : REFRESH_MILLIS);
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
