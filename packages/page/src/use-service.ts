import type { ServiceFacts } from "@destiny/node/gateway/service-facts";
import { useEffect, useState } from "preact/hooks";
import { fetchService } from "./server.ts";

const RETRY_MILLIS = 1_000;

/** The description of the cluster's own service. Null until the server has answered, and if the description is not wanted. */
export function useService(isWanted: boolean): ServiceFacts | null {
  const [service, setService] = useState<ServiceFacts | null>(null);
  useEffect(() => {
    if (!isWanted) return;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const ask = (): void =>
      void fetchService().then(setService, () => {
        timer = setTimeout(ask, RETRY_MILLIS);
      });
    ask();
    return () => clearTimeout(timer);
  }, [isWanted]);
  useEffect(() => {
    if (service !== null) document.title = `${service.name} ${service.version} · Destiny`;
  }, [service]);
  return service;
}
