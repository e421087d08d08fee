import { defineService } from "destiny";
import { members } from "./plain.mjs";

export const service = defineService({ ...members, rules: "0.6" });
