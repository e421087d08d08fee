// Connects to the cluster. The page signs its calls with a key that never leaves the browser, and verifies every reply.
import { openSignIn } from "destiny/browser";
import type { ReactNode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./app.tsx";

const root = createRoot(document.getElementById("root") as HTMLElement);
const options = { timeoutMillis: 10_000, onWarning: console.warn };

function show(content: ReactNode, links?: ReactNode) {
  root.render(
    <>
      <header>
        <h1>Sealed tenders</h1>
        {links && <nav>Page of {links}</nav>}
      </header>
      {content}
    </>,
  );
}

/** Under `npm run dev`, each tab is the page of one organisation, whose users are made up. */
async function showForDevelopment() {
  const response = await fetch("/@destiny/dev", { headers: { Accept: "application/json" } });
  if (!response.ok) throw new Error((await response.text()) || "Start this page with npm run dev.");
  const { cluster, gateways, signIn } = await response.json();
  const names = Object.keys(signIn);
  const wanted = new URLSearchParams(location.search).get("as") ?? sessionStorage.getItem("as");
  const chosen = names.find((name) => name === wanted) ?? names[0];
  sessionStorage.setItem("as", chosen);
  const links = names.map((name) => (
    <a key={name} href={`?as=${name}`} aria-current={name === chosen}>
      {name}
    </a>
  ));
  show(<App session={openSignIn(cluster, { gateway: signIn[chosen], gateways, ...options })} />, links);
}

const gateway = import.meta.env.VITE_GATEWAY;
if (import.meta.env.DEV) {
  show(<p>Connecting…</p>);
  showForDevelopment().catch((error) => show(<p role="alert">{error.message}</p>));
  import.meta.hot?.on("vite:ws:disconnect", () =>
    show(<p role="alert">The development server has stopped. Start it with npm run dev.</p>),
  );
} else if (gateway) {
  show(<App session={openSignIn("client.json", { gateway, ...options })} />);
} else {
  show(<p role="alert">This page was built without VITE_GATEWAY: see README.md.</p>);
}
