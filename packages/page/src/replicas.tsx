import type { ClusterView, ReplicaView } from "@destiny/node/live/cluster-view";
import type { ChangeReport } from "@destiny/node/live/live-report";
import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { numberOf } from "./chart.tsx";
import { ChangeButton, Members } from "./members.tsx";
import { type Action, control } from "./server.ts";
import { useAction } from "./use-action.ts";

type Choice = readonly [action: Action, name: string, does: string];

const KILL: Choice = ["kill", "Kill", "ends on the spot, as in a power failure"];
const ACTIONS: Readonly<Record<string, readonly Choice[]>> = {
  running: [
    KILL,
    ["freeze", "Freeze", "stands still, with its links open, until it is resumed"],
    ["stop", "Stop", "ends cleanly"],
  ],
  frozen: [KILL, ["resume", "Resume", "goes on where it stood"]],
  starting: [],
};
const START: readonly Choice[] = [["start", "Start", "starts again with its data"]];

interface ReplicasProps {
  readonly view: ClusterView;
  /** Commands a second that each coordinates. */
  readonly rates: readonly (number | null)[];
  /** Whether this page may stop and start them. */
  readonly controls: boolean;
  readonly change: ChangeReport | null | undefined;
  /** The region of each replica, if the links are delayed. */
  readonly regions: readonly string[] | undefined;
}

export function Replicas({ view, rates, controls, change = null, regions }: ReplicasProps): JSX.Element {
  const furthest = Math.max(0, ...view.replicas.map(({ executed }) => executed ?? 0));
  const most = Math.max(1, ...rates.map((rate) => rate ?? 0));
  return (
    <section aria-labelledby="replicas">
      <h2 id="replicas">Replicas</h2>
      <table class="replicas">
        <thead>
          <tr>
            <th scope="col">Replica</th>
            <th scope="col">State</th>
            <th scope="col">Commands/s through it</th>
            <th scope="col" class="number">
              Executed
            </th>
            <th scope="col" class="number">
              Behind
            </th>
            <th scope="col" class="number">
              Checkpoint
            </th>
            {controls && (
              <th scope="col" class="controls">
                Try it
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {view.replicas.map((replica) => (
            <Replica
              key={replica.member}
              replica={replica}
              region={regions?.[replica.id]}
              furthest={furthest}
              share={(rates[replica.id] ?? 0) / most}
              rate={rates[replica.id] ?? null}
              controls={controls}
              isChanging={change?.state === "running"}
            />
          ))}
        </tbody>
      </table>
      {controls && <Members change={change} />}
    </section>
  );
}

interface ReplicaProps {
  readonly replica: ReplicaView;
  readonly region: string | undefined;
  readonly furthest: number;
  readonly rate: number | null;
  /** Of the highest rate. */
  readonly share: number;
  readonly controls: boolean;
  readonly isChanging: boolean;
}

function Replica({
  replica,
  region,
  furthest,
  rate,
  share,
  controls,
  isChanging,
}: ReplicaProps): JSX.Element {
  const { member: id, condition, state, executed, stable, orders } = replica;
  // They are asked one after the other: those that work are not behind.
  const behind = condition === "working" ? 0 : furthest - (executed ?? furthest);
  return (
    <tr class={condition}>
      <th scope="row">
        <i class={`swatch of-${id % 8}`} />
        {id}
        {orders && <span class="badge">orders</span>}
        {region !== undefined && <small class="region">{region}</small>}
      </th>
      <td data-label="State" class="state">
        {state}
      </td>
      <td data-label="Commands/s" class={`rate of-${id % 8}`}>
        <span>{numberOf(rate)}</span>
        <i style={{ width: `${60 * share}%` }} />
      </td>
      <td data-label="Executed" class="number">
        {numberOf(executed)}
      </td>
      <td data-label="Behind" class="number">
        {numberOf(executed === null ? null : behind)}
      </td>
      <td data-label="Checkpoint" class="number">
        {numberOf(stable)}
      </td>
      {controls && (
        <td class="controls">
          <Controls replica={replica} />
          <MemberControls member={id} isBusy={isChanging} />
        </td>
      )}
    </tr>
  );
}

function MemberControls({
  member,
  isBusy,
}: {
  readonly member: number;
  readonly isBusy: boolean;
}): JSX.Element {
  const replaces = `A new machine with new keys takes the place of replica ${member}.`;
  const removes = `Replica ${member} leaves the cluster for good.`;
  return (
    <div>
      <ChangeButton
        path={`${member}/replace`}
        name="Replace"
        label={`Replace replica ${member}`}
        does={replaces}
        isFinal
        isBusy={isBusy}
      />
      <ChangeButton
        path={`${member}/remove`}
        name="Remove"
        label={`Remove replica ${member}`}
        does={removes}
        isFinal
        isBusy={isBusy}
      />
    </div>
  );
}

function Controls({ replica: { member: id, process } }: { readonly replica: ReplicaView }): JSX.Element {
  const { busy, failure, press } = useAction();
  const place = useRef<HTMLDivElement>(null);
  const isPressed = useRef(false);
  // The pressed button gives way to others: the keyboard goes on with the first of them.
  useEffect(() => {
    const { activeElement: focused, body } = document;
    if (!isPressed.current || place.current?.contains(focused)) return;
    const next = focused === body ? place.current?.querySelector("button") : undefined;
    if (next === null) return;
    isPressed.current = false;
    next?.focus({ preventScroll: true });
  });
  return (
    <div ref={place}>
      {(ACTIONS[process?.state ?? ""] ?? START).map(([action, name, does]) => (
        <button
          key={action}
          type="button"
          class={action}
          aria-disabled={busy}
          title={`Replica ${id} ${does}.`}
          aria-label={`${name} replica ${id}`}
          onClick={() => {
            isPressed.current = true;
            press(() => control(id, action));
          }}
        >
          {name}
        </button>
      ))}
      {failure !== "" && <span role="alert">{failure}</span>}
    </div>
  );
}
