import type { LiveReport } from "@destiny/node/live/live-report";
import { powerWarningOf } from "@destiny/node/live/volatile-signers";
import type { JSX } from "preact";

/** What the cluster survives, and how to get a cluster that survives more. */
export function Survival({ report }: { readonly report: LiveReport }): JSX.Element {
  const { survives, advice, f } = report.cluster;
  const statuses = report.replicas.map(({ status }) => status);
  const warning = powerWarningOf(statuses, f);
  return (
    <div class="survival">
      <p>
        {survives} <span class="hint">{advice}</span>
      </p>
      {warning !== null && <p class="notice">{warning}</p>}
    </div>
  );
}
