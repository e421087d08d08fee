import type { Transmission } from "@destiny/simulator/recording/format";
import { arrivalOf, type Model } from "../model/model.ts";
import type { Scene } from "../model/scene.ts";
import { type Frame, firstInSquare, type Line } from "./frame.ts";
import { head, SHAPES } from "./shapes.ts";

/** More arrows than this hide each other, and take too long to draw. */
const ARROWS_MAX = 1_200;
/** If some kinds are bars, the rare kinds get this many arrows, which leave the bars visible. */
const ARROWS_OVER_BARS_MAX = 250;
const HEADS_MAX = 600;
const LABELS_MAX = 60;
const BAR_PIXELS = 4;
/** The share of its way at which the arrow of a message ends that does not arrive. */
const LOST_FRACTION = 0.45;

/** How many messages overlap the span, and how many of them are counted in bars. */
export interface MessageCounts {
  readonly messages: number;
  readonly inBars: number;
}

/** The arrow of a message, from where it is sent to where it is handled. */
export function arrowOf(frame: Frame, message: Transmission): Line {
  const from = frame.y(message.party);
  const to = frame.y(message.to);
  const y = arrivalOf(message) === null ? from + (to - from) * LOST_FRACTION : to;
  return [frame.x(message.at), from, frame.x(frame.model.ends[message.id] ?? 0), y];
}

/**
 * Draws the messages as arrows. If they are too many, the frequent kinds become bars that count what each
 * party sends.
 */
export function drawMessages(frame: Frame, scene: Scene, strength: number): MessageCounts {
  const { kinds } = scene.model;
  const ids = scene.messages.overlapping(frame.span);
  const arrows = arrowsByKind(scene.model, ids);
  const total = arrows.reduce((sum, messages) => sum + (messages?.length ?? 0), 0);
  frame.pen.globalAlpha = strength;
  if (total < ids.length) drawBars(frame, ids, arrows);
  for (const [kind, messages] of arrows.entries()) {
    // Rare kinds stay strong among many arrows, and bars stay visible below arrows.
    const fading = (messages?.length ?? 0) / (total < ids.length ? 100 : 400);
    frame.pen.globalAlpha = strength * Math.max(0.3, 1 - fading);
    const detail = { hasHeads: total <= HEADS_MAX, hasLabels: ids.length <= LABELS_MAX && strength === 1 };
    drawArrows(frame, messages ?? [], kinds[kind]?.colour ?? "", detail);
  }
  frame.pen.globalAlpha = strength;
  drawLosses(frame, scene);
  frame.pen.globalAlpha = 1;
  return { messages: ids.length, inBars: ids.length - total };
}

/** For each kind its messages, or null if the kind is too frequent for arrows. */
function arrowsByKind({ kinds, kindOf, recording }: Model, ids: Int32Array): (Transmission[] | null)[] {
  const counts = new Int32Array(kinds.length);
  for (const id of ids) (counts[kindOf[id] as number] as number) += 1;
  const arrows = kinds.map((): Transmission[] | null => null);
  let room = ids.length <= ARROWS_MAX ? ARROWS_MAX : ARROWS_OVER_BARS_MAX;
  for (const [kind, count] of [...counts.entries()].sort((a, b) => a[1] - b[1])) {
    room -= count;
    if (room >= 0) arrows[kind] = [];
  }
  for (const id of ids) arrows[kindOf[id] as number]?.push(recording.events[id] as Transmission);
  return arrows;
}

function drawArrows(
  frame: Frame,
  messages: readonly Transmission[],
  colour: string,
  { hasHeads, hasLabels }: { readonly hasHeads: boolean; readonly hasLabels: boolean },
): void {
  const { pen } = frame;
  pen.strokeStyle = pen.fillStyle = frame.colour(colour);
  // A canvas draws lines of one pixel of the screen many times faster than wider lines.
  pen.lineWidth = hasHeads ? 1 : 1 / devicePixelRatio;
  for (const message of messages) {
    const isLost = frame.model.isLost[message.id] === 1;
    const line = frame.cut(arrowOf(frame, message));
    frame.target(message.id, line);
    pen.setLineDash(isLost ? [4, 3] : []);
    pen.beginPath();
    pen.moveTo(line[0], line[1]);
    pen.lineTo(line[2], line[3]);
    pen.stroke();
    if (hasLabels) frame.label(message.kind, (line[0] + line[2]) / 2, (line[1] + line[3]) / 2, colour);
    if (!hasHeads || isLost) continue;
    pen.beginPath();
    head(pen, line, frame.rowHeight < 20 ? 5 : 8);
    pen.fill();
  }
  pen.setLineDash([]);
}

function drawLosses(frame: Frame, { lost, model }: Scene): void {
  const { pen } = frame;
  const ids = lost.overlapping(frame.span);
  const isFirst = firstInSquare(ids.length > ARROWS_MAX ? 14 : 4);
  pen.strokeStyle = frame.colour("--bad");
  pen.lineWidth = 1;
  for (const id of ids) {
    const [, , x, y] = arrowOf(frame, model.recording.events[id] as Transmission);
    if (!isFirst(x, y)) continue;
    frame.target(id, [x, y, x, y]);
    pen.beginPath();
    SHAPES.cross(pen, x, y, 3);
    pen.stroke();
  }
}

/**
 * Counts the messages of the kinds without arrows by sender, time and kind. All lines have the same scale.
 */
function drawBars(frame: Frame, ids: Int32Array, arrows: readonly (readonly Transmission[] | null)[]): void {
  const { pen, model, span, rowHeight } = frame;
  const { begins, kindOf, partyOf, rowOfParty, kinds, rows } = model;
  const barPixels = rows.length > 20 ? 2 * BAR_PIXELS : BAR_PIXELS;
  const width = barPixels / frame.scale;
  // Bars begin at multiples of their width, so they keep their heights while the user pans.
  const start = Math.floor(span.from / width) * width;
  const columns = Math.ceil((span.to - start) / width) + 1;
  const layers = arrows.map((messages) => (messages === null ? new Int32Array(rows.length * columns) : null));
  const sums = new Int32Array(rows.length * columns);
  for (const id of ids) {
    const layer = layers[kindOf[id] as number];
    const column = Math.floor(((begins[id] as number) - start) / width);
    if (!layer || column < 0) continue;
    const cell = (rowOfParty[partyOf[id] as number] as number) * columns + column;
    (layer[cell] as number) += 1;
    (sums[cell] as number) += 1;
  }
  const most = sums.reduce((a, b) => Math.max(a, b), 1);
  const heights = new Float32Array(sums.length);
  for (const { colour, layer } of kinds.flatMap(({ colour }, kind) =>
    layers[kind] ? [{ colour, layer: layers[kind] }] : [],
  )) {
    pen.fillStyle = frame.colour(colour);
    for (let cell = 0; cell < layer.length; cell += 1) {
      if (layer[cell] === 0) continue;
      // The square root keeps a backup's few messages visible beside a primary's many.
      const bar = Math.sqrt((sums[cell] as number) / most) * rowHeight * 0.85;
      const part = (bar * (layer[cell] as number)) / (sums[cell] as number);
      const y = frame.yOfRow(Math.floor(cell / columns)) - bar / 2 + (heights[cell] as number);
      pen.fillRect(Math.round(frame.x(start + (cell % columns) * width)), y, barPixels - 1, part);
      (heights[cell] as number) += part;
    }
  }
}
