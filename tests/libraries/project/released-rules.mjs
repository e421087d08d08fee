import { defineService } from "destiny";
import { members } from "./plain.mjs";

export const service = defineService({ ...members, name: "released-rules", rules: "0.6" });
