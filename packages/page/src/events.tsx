import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { EventStream, type StreamListener } from "./event-stream.ts";
import { KEY_HEADERS } from "./server.ts";

/** Events that the page shows. Older ones leave the list. */
const SHOWN_MAX = 50;
/** Characters of an event's data that the page shows. */
const DATA_LENGTH_MAX = 400;

interface ShownEvent {
  readonly cursor: string;
  readonly type: string;
  readonly data: string;
}

/** The service's events as they come, the newest first. */
export function Events(): JSX.Element {
  const { events, isOpen } = useEvents();
  return (
    <section class="events" aria-labelledby="events">
      <h2 id="events">Events</h2>
      {!isOpen && <p class="hint">Connecting to the stream of events …</p>}
      {isOpen && events.length === 0 && (
        <p class="hint">Events appear here when a command emits them and the form's caller may read them.</p>
      )}
      <ol aria-labelledby="events">
        {events.map(({ cursor, type, data }) => (
          <li key={cursor}>
            <b>{type}</b> <code>{data}</code>
          </li>
        ))}
      </ol>
    </section>
  );
}

/** A hidden tab closes its stream, since a browser opens only six connections to one address. The stream resumes at its cursor. */
function useEvents(): { readonly events: readonly ShownEvent[]; readonly isOpen: boolean } {
  const [events, setEvents] = useState<readonly ShownEvent[]>([]);
  const [isOpen, setOpen] = useState(false);
  useEffect(() => {
    const listener: StreamListener = {
      onOpen: setOpen,
      onEvent: (cursor, json) => setEvents((before) => [shown(cursor, json), ...before].slice(0, SHOWN_MAX)),
    };
    const stream = new EventStream("./events", listener, KEY_HEADERS);
    let following = new AbortController();
    const close = (): void => following.abort();
    const open = (): void => {
      close();
      following = new AbortController();
      if (!document.hidden) void stream.follow(following.signal);
    };
    document.addEventListener("visibilitychange", open);
    open();
    return () => {
      document.removeEventListener("visibilitychange", open);
      close();
    };
  }, []);
  return { events, isOpen };
}

function shown(cursor: string, json: string): ShownEvent {
  const { type, data } = JSON.parse(json) as { type: string; data: unknown };
  const text = JSON.stringify(data) ?? "";
  return { cursor, type, data: text.length > DATA_LENGTH_MAX ? `${text.slice(0, DATA_LENGTH_MAX)} …` : text };
}
