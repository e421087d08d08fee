import type { Chain } from "@destiny/simulator/recording/chain-of-waits";
import type { Mark } from "@destiny/simulator/recording/format";
import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { INCIDENT_SIGNS } from "../legend.tsx";
import { groupsOf } from "../model/incidents.ts";
import type { Model } from "../model/model.ts";
import type { Actions } from "../use-selection.ts";
import { count, duration, moment, slotText, titleOf } from "../words.ts";
import { Commands, type Order } from "./commands.tsx";
import { usePaged } from "./paged.tsx";
import { Waits } from "./waits.tsx";

interface ListsProps {
  readonly model: Model;
  readonly command: number | null;
  readonly chain: Chain | null;
  readonly actions: Actions;
}

/** The commands, or the waits of one command, or the incidents. */
export function Lists({ model, command, chain, actions }: ListsProps): JSX.Element {
  const groups = useMemo(() => groupsOf(model.incidents), [model]);
  const [showsIncidents, setShowsIncidents] = useState(groups.some(([mark]) => mark?.kind === "view-change"));
  const [order, sort] = useState<Order>({ by: "Latency", isDescending: true });
  useLayoutEffect(() => {
    if (command !== null) setShowsIncidents(false);
  }, [command]);
  const tab = (isIncidents: boolean, text: string): JSX.Element => (
    <button
      type="button"
      role="tab"
      aria-selected={showsIncidents === isIncidents}
      onClick={() => setShowsIncidents(isIncidents)}
    >
      {text}
    </button>
  );
  return (
    <section class="lists">
      <div role="tablist">
        {tab(false, `Commands (${count(model.commands.length)})`)}
        {tab(true, `Faults and views (${count(groups.length)})`)}
      </div>
      <div role="tabpanel" key={`${showsIncidents}${command}`}>
        {showsIncidents && <Incidents model={model} groups={groups} actions={actions} />}
        {!showsIncidents && command === null && (
          <Commands model={model} actions={actions} order={order} sort={sort} />
        )}
        {!showsIncidents && command !== null && (
          <Waits recording={model.recording} command={command} chain={chain} actions={actions} />
        )}
      </div>
    </section>
  );
}

interface IncidentsProps {
  readonly model: Model;
  readonly groups: readonly (readonly Mark[])[];
  readonly actions: Actions;
}

/** Faults, crashes and view changes, in order. */
function Incidents({ model, groups, actions }: IncidentsProps): JSX.Element {
  const [shown, more] = usePaged(groups);
  if (groups.length === 0) return <p class="hint">This window has no fault and no view change.</p>;
  const rowOf = (group: readonly Mark[]): JSX.Element => {
    const first = group[0] as Mark;
    const last = group.at(-1) as Mark;
    const [sign, level] = INCIDENT_SIGNS[first.kind] ?? [];
    const others = group.length > 1 ? `${group.length} replicas within ${duration(last.at - first.at)}` : "";
    return (
      <tr key={first.id} onClick={() => actions.visit(first.id, { from: first.at, to: last.at })}>
        <td>
          <button type="button" class="entry">
            <i class={`sign ${level}`}>{sign}</i>
            {titleOf(model.recording, first)}
            <span class="hint">{[slotText(model.recording, first), others].filter(Boolean).join("; ")}</span>
          </button>
        </td>
        <td class="number">{moment(first.at, 1_000)}</td>
      </tr>
    );
  };
  return (
    <>
      <table aria-label="Faults and view changes" class="choosable">
        <tbody>{shown.map(rowOf)}</tbody>
      </table>
      {more}
    </>
  );
}
