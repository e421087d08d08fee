// `node --import destiny/typescript program.ts`: Node 20 runs TypeScript as newer versions do by themselves.
import { loadTypeScript } from "@destiny/node/service/loading/load-typescript";

loadTypeScript();
