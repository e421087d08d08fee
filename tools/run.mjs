// npm start and npm run demo: prepares the checkout, and runs the command `destiny` in this process.
import { fileURLToPath } from "node:url";
import "./prepare-checkout.mjs";

const program = fileURLToPath(new URL("../packages/cli/dist/main.js", import.meta.url));
process.argv = [process.execPath, program, ...process.argv.slice(2)];
await import(program);
