import { defineService } from "destiny";
import { members } from "./plain.mjs";

export const service = defineService({ ...members, name: "newest-rules", rules: "0.7" });
