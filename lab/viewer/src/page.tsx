import { chainOfWaits } from "@destiny/simulator/recording/chain-of-waits";
import type { RecordedViolation } from "@destiny/simulator/recording/format";
import type { JSX } from "preact";
import { useLayoutEffect, useMemo } from "preact/hooks";
import { Diagram } from "./diagram.tsx";
import { Legend } from "./legend.tsx";
import { type Model, spanOf } from "./model/model.ts";
import { type Scene, sceneOf } from "./model/scene.ts";
import { panned, zoomed } from "./model/span.ts";
import { Overview } from "./overview.tsx";
import { Details } from "./panels/details.tsx";
import { Lists } from "./panels/lists.tsx";
import { Toolbar } from "./toolbar.tsx";
import { type Actions, useSelection } from "./use-selection.ts";
import { count, moment } from "./words.ts";

const PAN_FRACTION = 0.2;

/** The whole page. Parts that do not depend on the span are kept, so that a pan or a zoom only draws the diagram. */
export function Page({ model }: { readonly model: Model }): JSX.Element {
  const { recording } = model;
  const { violation } = recording.header;
  const [{ span, filter, event, command }, actions] = useSelection(model);
  const scene = useMemo(() => sceneOf(model, filter), [model, filter]);
  const chain = useMemo(
    () => (command === null ? null : chainOfWaits(recording, command)),
    [recording, command],
  );
  useKeys(scene, actions);
  const toolbar = useMemo(() => <Toolbar scene={scene} actions={actions} />, [scene, actions]);
  const legend = useMemo(() => <Legend scene={scene} actions={actions} />, [scene, actions]);
  const lists = useMemo(
    () => <Lists model={model} command={command} chain={chain} actions={actions} />,
    [model, command, chain, actions],
  );
  const details = useMemo(() => {
    const selected = recording.events[event ?? -1];
    return selected !== undefined && <Details model={model} event={selected} actions={actions} />;
  }, [model, recording, event, actions]);
  return (
    <>
      <Header model={model} />
      {violation !== null && (
        <Violation model={model} violation={violation} selected={event} actions={actions} />
      )}
      <main>
        <section class="stage">
          {toolbar}
          <Overview scene={scene} span={span} actions={actions} />
          <Diagram scene={scene} span={span} event={event} chain={chain} actions={actions} />
          {legend}
        </section>
        <aside>
          {lists}
          {details}
        </aside>
      </main>
    </>
  );
}

function Header({ model }: { readonly model: Model }): JSX.Element {
  const { header, events } = model.recording;
  return (
    <header>
      <img
        src={document.querySelector<HTMLLinkElement>("link[rel=icon]")?.href}
        alt=""
        width="24"
        height="24"
      />
      <h1>Destiny</h1>
      <p>
        Simulated run of {header.protocol}, {header.replicas} replicas, seed {header.seed},{" "}
        {count(events.length)} events
        {header.isCut && <b class="notice"> (the limit on events ended the window early)</b>}
      </p>
      <code title={header.command}>{header.command}</code>
    </header>
  );
}

interface ViolationProps {
  readonly model: Model;
  readonly violation: RecordedViolation;
  readonly selected: number | null;
  readonly actions: Actions;
}

function Violation({ model, violation, selected, actions }: ViolationProps): JSX.Element {
  return (
    <section class="violation" role="alert">
      <h2>
        Violation ({violation.oracle}) at {moment(violation.at)}: {violation.message}
      </h2>
      <ol>
        {violation.causes.map(({ event, text }) => (
          <li key={`${event}${text}`}>
            <button
              type="button"
              class="link"
              aria-current={event === selected}
              onClick={() => actions.visit(event, spanOf(model, event))}
            >
              {text}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}

/** Lets keys step, zoom and pan. W, A, S and D work as in Perfetto. */
function useKeys(scene: Scene, actions: Actions): void {
  useLayoutEffect(() => {
    const zoomIn = (): void => actions.move((span) => zoomed(span, 2 / 3));
    const zoomOut = (): void => actions.move((span) => zoomed(span, 3 / 2));
    const keys: Readonly<Record<string, () => void>> = {
      w: zoomIn,
      "+": zoomIn,
      "=": zoomIn,
      s: zoomOut,
      "-": zoomOut,
      a: () => actions.move((span) => panned(span, -PAN_FRACTION)),
      d: () => actions.move((span) => panned(span, PAN_FRACTION)),
      0: () => actions.move(() => scene.model.whole),
      arrowright: () => actions.step(scene, 1),
      arrowleft: () => actions.step(scene, -1),
      escape: () => actions.select(null),
    };
    const onKey = (event: KeyboardEvent): void => {
      const action = keys[event.key.toLowerCase()];
      if (action === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
      // Escape closes an open list first.
      if (event.key === "Escape" && document.querySelector(":popover-open") !== null) return;
      event.preventDefault();
      action();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, [scene, actions]);
}
