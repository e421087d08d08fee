import type { ClusterView } from "@destiny/node/live/cluster-view";
import type { TrafficReport } from "@destiny/node/live/live-report";
import type { JSX } from "preact";
import { numberOf } from "./chart.tsx";
import { switchTraffic } from "./server.ts";
import { useAction } from "./use-action.ts";

interface HeadlineProps {
  readonly view: ClusterView;
  /** Null where this page may not write. */
  readonly traffic: TrafficReport | null;
}

/** How the cluster is, in words, and the button that gives it something to do. */
export function Headline({ view: { remarks }, traffic }: HeadlineProps): JSX.Element {
  const [first, ...others] = remarks;
  return (
    <section class={`headline ${first?.level}`}>
      <div role="status">
        <p class="first">{first?.text}</p>
        {others.map(({ level, text }) => (
          <p key={text} class={level}>
            {text}
          </p>
        ))}
      </div>
      {traffic !== null && <Traffic traffic={traffic} isHealthy={first?.level === "good"} />}
    </section>
  );
}

interface TrafficProps {
  readonly traffic: TrafficReport;
  /** Whether all replicas work, so that the others would go on without one. */
  readonly isHealthy: boolean;
}

function Traffic({ traffic: { on, answered, failed }, isHealthy }: TrafficProps): JSX.Element {
  const { busy, failure, press } = useAction();
  return (
    <div class="traffic">
      <button
        type="button"
        class={on ? undefined : "primary"}
        aria-disabled={busy}
        title="Writes the keys traffic/0 to traffic/999, again and again, while this page is open."
        onClick={() => press(() => switchTraffic(!on))}
      >
        {on ? "Pause" : "Send commands"}
      </button>
      <span class="hint">
        {answered === 0
          ? isHealthy && "Then kill a replica: the others go on."
          : `${numberOf(answered)} answered, ${numberOf(failed)} failed`}
      </span>
      {failure !== "" && <span role="alert">{failure}</span>}
    </div>
  );
}
