import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { numberOf } from "./chart.tsx";
import { fetchSlot, type OrderPosition, putKey } from "./server.ts";
import { type Journey, journeyOf, type Stage } from "./stages.ts";
import { useAction } from "./use-action.ts";

/** The proof comes after the execution: look again until it is there. */
const LOOKS = 4;
const LOOK_MILLIS = 400;

interface FollowProps {
  readonly place: OrderPosition | null;
  readonly follow: (place: OrderPosition) => void;
  readonly mayWrite: boolean;
  /** Why commands may have to wait now; null if nothing holds them up. */
  readonly obstacle: string | null;
}

/** The way of one command: from the client to the proof of its result. */
export function Follow({ place, follow, mayWrite, obstacle }: FollowProps): JSX.Element {
  const { journey, lost } = useJourney(place);
  return (
    <section aria-labelledby="follow">
      <h2 id="follow">Follow a command</h2>
      {mayWrite ? (
        <Write follow={follow} obstacle={obstacle} />
      ) : (
        <p class="hint">Choose a batch in the log.</p>
      )}
      {lost && <p class="hint">Nobody remembers slot {place?.seq} any more: follow a newer one.</p>}
      {journey !== null && <Way journey={journey} />}
    </section>
  );
}

function useJourney(place: OrderPosition | null): {
  readonly journey: Journey | null;
  readonly lost: boolean;
} {
  const [journey, setJourney] = useState<Journey | null>(null);
  const [lost, setLost] = useState(false);
  useEffect(() => {
    if (place === null) return;
    let looks = 0;
    let ended = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const look = async (): Promise<void> => {
      looks += 1;
      const found = await fetchSlot(place.seq).then(
        (slot) => journeyOf(slot, place),
        () => null,
      );
      if (ended) return;
      setJourney(found);
      setLost(found === null);
      if (looks < LOOKS) timer = setTimeout(() => void look(), LOOK_MILLIS);
    };
    void look();
    return () => {
      ended = true;
      clearTimeout(timer);
    };
  }, [place]);
  return { journey, lost };
}

function Write({ follow, obstacle }: Pick<FollowProps, "follow" | "obstacle">): JSX.Element {
  const [name, setName] = useState("greeting");
  const [value, setValue] = useState("hello");
  const { busy: waiting, failure, press } = useAction();
  const submit = (event: Event): void => {
    event.preventDefault();
    press(async () => follow(await putKey(name, value)));
  };
  return (
    <form onSubmit={submit}>
      <label>
        Key
        <input value={name} required onInput={(event) => setName(event.currentTarget.value)} />
      </label>
      <label>
        Value
        <input value={value} onInput={(event) => setValue(event.currentTarget.value)} />
      </label>
      <button type="submit" class="primary" aria-disabled={waiting}>
        {waiting ? "Waiting …" : "Put"}
      </button>
      {waiting && obstacle !== null && <span class="hint">{obstacle}</span>}
      {failure !== "" && <span role="alert">{failure}</span>}
    </form>
  );
}

function Way({ journey }: { readonly journey: Journey }): JSX.Element {
  const { seq, commands, stages, millis } = journey;
  const others = commands === 1 ? "" : `, in one batch with ${commands - 1} more`;
  return (
    <div class="way">
      <p>
        Slot {seq}
        {others}: {numberOf(millis)} ms in all. The dots are replicas.
      </p>
      <ol>
        {stages.map((stage) => (
          <StageLine key={stage.name} stage={stage} millis={millis} />
        ))}
      </ol>
    </div>
  );
}

function StageLine({ stage, millis }: { readonly stage: Stage; readonly millis: number }): JSX.Element {
  const first = stage.marks[0]?.at ?? 0;
  return (
    <li>
      <b>{stage.name}</b>
      <span class="detail">{stage.detail}</span>
      <span class="track">
        {stage.marks.map(({ replica, at }) => (
          <i
            key={replica}
            class={replica === null ? undefined : `of-${replica % 8}`}
            style={{ left: `${(100 * at) / Math.max(millis, 0.001)}%` }}
            title={`${replica === null ? "client" : `replica ${replica}`}: ${at.toFixed(1)} ms`}
          />
        ))}
      </span>
      <span class="number">{first < 1_000 ? first.toFixed(1) : numberOf(first)} ms</span>
    </li>
  );
}
