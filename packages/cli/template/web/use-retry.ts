import { useEffect, useEffectEvent } from "react";

/** Calls `retry` every few seconds while `hasFailed` holds. */
export function useRetry(hasFailed: boolean, retry: () => void) {
  const onTimer = useEffectEvent(retry);
  useEffect(() => {
    if (!hasFailed) return;
    const timer = setInterval(() => onTimer(), 3_000);
    return () => clearInterval(timer);
  }, [hasFailed]);
}
