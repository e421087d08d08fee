import type { Chain } from "@destiny/simulator/recording/chain-of-waits";
import type { RecordedEvent, Recording } from "@destiny/simulator/recording/format";
import type { Wait, WaitKind } from "@destiny/simulator/recording/waits";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Actions } from "../use-selection.ts";
import { duration, instanceName, partyName, titleOf, WAIT_NAMES } from "../words.ts";

/** Waits below this share of the latency are listed only on request. */
const SHORT_FRACTION = 0.01;

interface WaitsProps {
  readonly recording: Recording;
  readonly command: number;
  readonly chain: Chain | null;
  readonly actions: Actions;
}

/** The chain of waits of one command: sums by kind, and each wait in order. */
export function Waits({ recording, command, chain, actions }: WaitsProps): JSX.Element {
  return (
    <>
      <button type="button" class="link" onClick={() => actions.follow(null)}>
        ← All commands
      </button>
      <h2>
        {titleOf(recording, recording.events[command] as RecordedEvent)}
        {chain !== null && ` took ${duration(chain.latency)}`}
      </h2>
      {chain === null ? (
        <p class="hint">
          The window has no answer to this command, so it has no chain of waits. Record a longer window.
        </p>
      ) : (
        <>
          <Totals chain={chain} />
          <Links recording={recording} chain={chain} actions={actions} />
        </>
      )}
    </>
  );
}

function colourOf(kind: WaitKind): Record<string, string> {
  return { "--own": `var(--wait-${kind})` };
}

function Totals({ chain: { totals, latency } }: { readonly chain: Chain }): JSX.Element {
  return (
    <table aria-label="Sum by kind" class="totals">
      <tbody>
        {totals.map(([kind, micros]) => (
          <tr key={kind} style={colourOf(kind)}>
            <th>{WAIT_NAMES[kind]}</th>
            <td class="bar">
              <i style={{ width: `${(100 * micros) / latency}%` }} />
            </td>
            <td class="number">{duration(micros)}</td>
            <td class="number hint">{Math.round((100 * micros) / latency)} %</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Links({
  recording,
  chain,
  actions,
}: Omit<WaitsProps, "command"> & { readonly chain: Chain }): JSX.Element {
  const [showsAll, setShowsAll] = useState(false);
  const isLong = ({ from, to }: Wait): boolean => to - from >= chain.latency * SHORT_FRACTION;
  const short = chain.waits.filter((wait) => !isLong(wait));
  const rowsOf = (waits: readonly Wait[], isPart: boolean): JSX.Element[] =>
    waits
      .filter((wait) => showsAll || isLong(wait))
      .flatMap((wait) => [
        <tr
          key={`${isPart}${wait.from}`}
          class={isPart ? "part" : "wait"}
          onClick={() => actions.reveal(wait.event)}
        >
          <td>
            <button type="button" class="entry" style={colourOf(wait.kind)}>
              {wait.text} <span class="hint">{whereOf(recording, wait)}</span>
            </button>
          </td>
          <td class="number">{duration(wait.to - wait.from)}</td>
        </tr>,
        ...rowsOf(wait.parts, true),
      ]);
  const rest = duration(short.reduce((sum, { from, to }) => sum + to - from, 0));
  return (
    <>
      <table aria-label="Chain of waits" class="choosable">
        <tbody>{rowsOf(chain.waits, false)}</tbody>
      </table>
      {short.length > 0 && (
        <button type="button" class="link" onClick={() => setShowsAll(!showsAll)}>
          {showsAll ? "Hide" : "Show"} the short waits ({short.length}, together {rest})
        </button>
      )}
    </>
  );
}

function whereOf(recording: Recording, { kind, party, peer, instance }: Wait): string {
  const here = partyName(recording, party);
  const there = partyName(recording, peer);
  if (kind === "slot") return peer === null ? `at ${here}` : `at ${here}, proposed by ${there}`;
  const where = peer === null ? `at ${here}` : `${here} → ${there}`;
  return instance === null ? where : `${where}, ${instanceName(recording, instance)}`;
}
