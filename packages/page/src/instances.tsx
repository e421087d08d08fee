import type { ClusterView } from "@destiny/node/live/cluster-view";
import type { JSX } from "preact";

/** Views and watermarks of each instance, for those who want to know. */
export function Instances({
  view: { instances, replicas },
}: {
  readonly view: ClusterView;
}): JSX.Element | null {
  if (instances.length === 0) return null;
  const last = instances.length - 1;
  const memberAt = (position: number): number => replicas[position]?.member ?? position;
  return (
    <details>
      <summary>Views of the instances</summary>
      <table>
        <thead>
          <tr>
            <th scope="col">Instance</th>
            <th scope="col">Primary</th>
            <th scope="col" class="number">
              View
            </th>
            <th scope="col" class="number">
              Decided
            </th>
            <th scope="col" class="number">
              Kept from
            </th>
            <th scope="col">Suspected by</th>
          </tr>
        </thead>
        <tbody>
          {[...instances.slice(last), ...instances.slice(0, last)].map((each) => (
            <tr key={each.instance}>
              <th scope="row">
                {each.instance === last ? "orders" : `disseminates for ${memberAt(each.instance)}`}
              </th>
              <td>
                {each.primary === null ? "no replica leads" : `replica ${memberAt(each.primary)}`}
                {!each.active && ", changing views"}
              </td>
              <td class="number">{each.view}</td>
              <td class="number">{each.decided}</td>
              <td class="number">{each.low + 1}</td>
              <td>{each.complainers.length === 0 ? "–" : each.complainers.map(memberAt).join(", ")}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </details>
  );
}
