import type { ChangeReport } from "@destiny/node/live/live-report";
import type { JSX } from "preact";
import { changeMembers } from "./server.ts";
import { useAction } from "./use-action.ts";

const STATES = { running: "running", done: "done", failed: "refused" } as const;

interface ChangeButtonProps {
  /** The path of the change, below `/members/`. */
  readonly path: string;
  readonly name: string;
  readonly label: string;
  readonly does: string;
  /** Whether the user must confirm the change, because it cannot be undone. */
  readonly isFinal?: boolean;
  readonly isBusy: boolean;
}

/** A button that begins a change of members. */
export function ChangeButton({ path, name, label, does, isFinal, isBusy }: ChangeButtonProps): JSX.Element {
  const { busy, failure, press } = useAction();
  const begin = (): void => {
    if (busy || isBusy || (isFinal && !confirm(`${label}?\n\n${does}`))) return;
    press(() => changeMembers(path));
  };
  return (
    <>
      <button type="button" aria-disabled={busy || isBusy} title={does} aria-label={label} onClick={begin}>
        {name}
      </button>
      {failure !== "" && <span role="alert">{failure}</span>}
    </>
  );
}

/** The button that adds a replica, and the newest change with the lines that its command would print. */
export function Members({ change }: { readonly change: ChangeReport | null }): JSX.Element {
  return (
    <div class="members">
      <div>
        <ChangeButton
          path="add"
          name="Add a replica"
          label="Add a replica"
          does="A new machine draws its keys, fetches the state, and joins."
          isBusy={change?.state === "running"}
        />
      </div>
      <div role="status" aria-label="Change of members">
        {change !== null && (
          <>
            <p>
              <code>{change.command}</code>: {STATES[change.state]}
            </p>
            {change.difference.map((line) => (
              <p key={line}>{line}</p>
            ))}
            {change.progress.map((line) => (
              <p key={line} class={change.state}>
                {line}
              </p>
            ))}
          </>
        )}
      </div>
    </div>
  );
}
