// Connects to the cluster. The page signs its calls and verifies every reply itself.
import { type ClusterSource, connect } from "destiny/browser";
import type { ReactNode } from "react";
import { createRoot } from "react-dom/client";
import { Form } from "./form.tsx";
import { Tenders } from "./tenders.tsx";

const root = createRoot(document.getElementById("root") as HTMLElement);

function show(content: ReactNode, links?: ReactNode) {
  root.render(
    <>
      <header>
        <h1>{document.title}</h1>
        {links && <nav>Act as {links}</nav>}
      </header>
      {content}
    </>,
  );
}

async function signIn(cluster: ClusterSource, gateways: string[], seed: string, links?: ReactNode) {
  const key = Uint8Array.from(seed.match(/../g) ?? [], (byte) => Number.parseInt(byte, 16));
  show(<Tenders db={await connect(cluster, { gateways, key, timeoutMillis: 10_000 })} />, links);
}

/** `npm run dev` gives the organisations' keys to browsers on this machine. */
async function signInForDevelopment() {
  const response = await fetch("/@destiny/dev", { headers: { Accept: "application/json" } });
  if (!response.ok) throw new Error((await response.text()) || "Start this page with npm run dev.");
  const { cluster, gateways, keys } = await response.json();
  const names = Object.keys(keys);
  const chosen = names.find((name) => name === new URLSearchParams(location.search).get("as")) ?? names[0];
  const links = names.map((name) => (
    <a key={name} href={`?as=${name}`} aria-current={name === chosen}>
      {name}
    </a>
  ));
  await signIn(cluster, gateways, keys[chosen], links);
}

/** In production, each user has a file from `destiny key new`. The key never leaves the browser. */
async function signInWithFile(fields: FormData) {
  const seed = /"seed":\s*"(\w{64})"/.exec(await (fields.get("key") as File).text())?.[1];
  if (seed === undefined) throw new Error("This file is not a key file.");
  const gateways = import.meta.env.VITE_GATEWAYS;
  if (!gateways) throw new Error("This page was built without VITE_GATEWAYS: see README.md.");
  await signIn("client.json", gateways.split(","), seed);
}

if (import.meta.env.DEV) {
  show(<p>Connecting…</p>);
  signInForDevelopment().catch((error) => show(<p role="alert">{error.message}</p>));
  import.meta.hot?.on("vite:ws:disconnect", () =>
    show(<p role="alert">The development server has stopped. Start it with npm run dev.</p>),
  );
} else {
  show(
    <section>
      <Form button="Sign in" send={signInWithFile}>
        <label>
          Your key file <input name="key" type="file" required />
        </label>
      </Form>
    </section>,
  );
}
