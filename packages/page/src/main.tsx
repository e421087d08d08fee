import { render } from "preact";
import { Page } from "./page.tsx";
import { reloadOnNewKey } from "./server.ts";

reloadOnNewKey();
const place = document.getElementById("page");
if (place !== null) render(<Page />, place);
