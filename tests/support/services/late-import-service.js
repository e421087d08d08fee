// A program that loads a module after its start, which no version file can hold.
import { defineService } from "destiny";

export const load = () => import("node:os");

export const late = defineService({ name: "late", initial: () => ({}), commands: {} });
