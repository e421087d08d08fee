#!/usr/bin/env node
import { confinePreloads } from "@destiny/node/process/restart";
import { run } from "./program.ts";

confinePreloads();
process.exitCode = await run(process.argv.slice(2));
