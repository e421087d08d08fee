import type { ClusterView } from "@destiny/node/live/cluster-view";
import { limitRemarksOf, linkTexts, uplinkOf } from "@destiny/node/live/link-view";
import type { LinkReport } from "@destiny/node/observability/link-report";
import type { JSX } from "preact";

/** What limits the throughput, and each link's rate, round trip and queue, with a row for each sender that reports. */
export function Links({ view: { replicas } }: { readonly view: ClusterView }): JSX.Element | null {
  const senders = replicas.flatMap(({ status }) => (status?.limit === undefined ? [] : status));
  if (senders.length === 0) return null;
  return (
    <section class="links" aria-labelledby="links">
      <h2 id="links">Links</h2>
      <p>{limitRemarksOf(senders).join(" ")}</p>
      <p class="hint">
        Each cell has the rate of values and the round trip, and below them the queue's size and age.
      </p>
      <table style={{ minWidth: `${(replicas.length + 1) * 160 + 80}px` }}>
        <thead>
          <tr>
            <th scope="col">Sender</th>
            <th scope="col">To all</th>
            {replicas.map(({ member }) => (
              <th scope="col" key={member}>
                To {member}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {senders.map((status) => (
            <tr key={status.replica} class={status.limit === "links" ? "full" : undefined}>
              <th scope="row">From {status.member}</th>
              <Cell link={uplinkOf(status)} linked={status.links.length > 0} />
              {replicas.map(({ id }) => {
                const peer = status.peers.find(({ replica }) => replica === id);
                return peer === undefined ? (
                  <td key={id} />
                ) : (
                  <Cell key={id} link={peer.link} linked={peer.linked} />
                );
              })}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Cell({ link, linked }: { readonly link: LinkReport | null; readonly linked: boolean }): JSX.Element {
  if (link === null) return linked ? <td>not measured</td> : <td class="down">down</td>;
  const [roundTrip, rate, queue] = linkTexts(link);
  return (
    <td>
      {rate}, {roundTrip}
      <small>{queue}</small>
    </td>
  );
}
