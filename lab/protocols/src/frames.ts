// The core's frames, with the messages of the comparison protocols in their table.
import "./catalogue.ts";

// biome-ignore lint/performance/noBarrelFile: an import from here comes after the messages are added.
export {
  addMessages,
  decodeFrame,
  encodeFrame,
  type Frame,
  kindsWhere,
  MESSAGES,
  SERVED_KINDS,
  SERVED_PROOF_KINDS,
  STATE_KINDS,
} from "@destiny/core/frames";
