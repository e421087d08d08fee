// A program that loads a module after its start, which no version file can hold.
import { defineService } from "destiny";

export const load = () => import("node:os");

export const late = defineService({ name: "late", rules: "0.7", initial: () => ({}), commands: {} });
