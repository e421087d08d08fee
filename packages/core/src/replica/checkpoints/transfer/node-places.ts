// The place of a node is the sequence of the steps that lead to it from the root.
import type { Child } from "../../../state-tree/node.ts";
import type { NodePlace } from "../../../wire/peers/state-transfer.ts";

export const ROOT_PLACE: NodePlace = { depth: 0, path: "" };

/** The place of a child of the branch at this place. */
export function placeBelow({ depth, path }: NodePlace, { bits, index }: Child): NodePlace {
  const whole = depth >> 3;
  const word = (path.charCodeAt(whole) << 8) | (index << (16 - (depth & 7) - bits));
  const longer = path.slice(0, whole) + String.fromCharCode(word >> 8, word & 0xff);
  return { depth: depth + bits, path: longer.slice(0, Math.ceil((depth + bits) / 8)) };
}

/** The child that a path takes after its first `depth` bits. */
export function childOnPath(children: readonly Child[], path: string, depth: number): Child | undefined {
  const word = (path.charCodeAt(depth >> 3) << 8) | path.charCodeAt((depth >> 3) + 1);
  const rest = (word << (depth & 7)) & 0xffff;
  return children.find(({ bits, index }) => rest >> (16 - bits) === index);
}
