import type { IncomingMessage } from "node:http";
import type { Answer } from "@destiny/gateway/http/answer";
import { queryOf } from "@destiny/gateway/http/target";
import {
  type Attempt,
  type IdentityProvider,
  type Login,
  signInRefused,
} from "@destiny/gateway/sign-in/identity-provider";

/** The name that the form suggests, and the user of the certificates that `destiny dev` writes. */
export const FIRST_USER = "alice";

const OUTAGE = "No replica answers, so the service's roles are unknown. This page keeps trying.";
const HEADERS = {
  "Content-Type": "text/html; charset=utf-8",
  "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'",
};
const STYLE = `:root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif }
main, form { display: grid; gap: 1rem } main { max-width: 22rem; margin: 3rem auto }
h1, p, fieldset { margin: 0 } h1 { font-size: 1.6rem } label { display: block }
fieldset, button, [name=user] { box-sizing: border-box; width: 100%; padding: .5rem .8rem; font: inherit;
  border: 1px solid #8886; border-radius: .5rem }
button { background: #4f46e5; color: white; cursor: pointer }`;

/** An identity provider that believes the name and the roles in its form. Only this machine may reach it. */
export class MadeUpUsers implements IdentityProvider {
  readonly #organisation: string;
  readonly #pages: readonly string[];
  readonly #roles: () => Promise<readonly string[]>;

  constructor(organisation: string, pages: readonly string[], roles: () => Promise<readonly string[]>) {
    this.#organisation = organisation;
    this.#pages = pages;
    this.#roles = roles;
  }

  async begin({ page, state }: Attempt): Promise<string> {
    return `sign-in/provider?${new URLSearchParams({ page, state })}`;
  }

  async answer(request: IncomingMessage): Promise<Answer> {
    const { page = "", state = "" } = queryOf(request, ["page", "state"]);
    if (!this.#pages.includes(page)) throw signInRefused("Begin the sign-in on your project's page.");
    const title = `Sign in at ${html(this.#organisation)}`;
    const roles = await this.#roles().catch(() => undefined);
    if (roles === undefined)
      return { status: 503, headers: { ...HEADERS, Refresh: "3" }, body: pageOf(title, `<p>${OUTAGE}</p>`) };
    const boxes = roles
      .map(html)
      .map((role) => `<label><input type="checkbox" name="role" value="${role}" checked> ${role}</label>`);
    const form = `<form action="${html(page)}">
<p>Make up a user. In production, the organisation's own login appears here.</p>
<label>Name <input name="user" value="${FIRST_USER}" maxlength="64" required autofocus></label>
<fieldset><legend>Roles</legend>${boxes.join("") || "The service declares no roles."}</fieldset>
<input type="hidden" name="state" value="${html(state)}"><button>Continue</button></form>`;
    return { status: 200, headers: HEADERS, body: pageOf(title, form) };
  }

  finish(_attempt: Attempt, answer: URLSearchParams): Promise<Login> {
    return this.renew(JSON.stringify([answer.get("user")?.trim(), answer.getAll("role")]));
  }

  async renew(refreshToken: string): Promise<Login> {
    const [subject, roles] = JSON.parse(refreshToken) as [string | null, string[]];
    if (!subject) throw signInRefused("The user needs a name. Sign in again.");
    return { refreshToken, identify: async () => ({ subject, displayName: subject, roles }) };
  }
}

function pageOf(title: string, content: string): string {
  return `<!doctype html><html lang="en"><title>${title}</title><style>${STYLE}</style>
<meta name="viewport" content="width=device-width, initial-scale=1">
<main><h1>${title}</h1>${content}</main>`;
}

function html(text: string): string {
  return text.replaceAll(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
