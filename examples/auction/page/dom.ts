export function find<Found extends HTMLElement>(selector: string, within: ParentNode = document): Found {
  const found = within.querySelector<Found>(selector);
  if (found === null) throw new Error(`the page has no ${selector}`);
  return found;
}

/** Names and items come from other members, so they enter the page only as text. */
export function element(tag: string, ...children: (string | Node)[]): HTMLElement {
  const made = document.createElement(tag);
  made.append(...children);
  return made;
}

export function showProblem(error: unknown): void {
  const problem = find("#problem");
  problem.textContent = error instanceof Error ? error.message : String(error);
  problem.hidden = false;
}

/** Disables the form's button while the action runs, and shows the action's error. */
export function onSubmit(form: HTMLFormElement, action: (fields: FormData) => Promise<unknown>): void {
  const button = find<HTMLButtonElement>("button", form);
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    button.disabled = true;
    find("#problem").hidden = true;
    action(new FormData(form))
      .then(() => form.reset())
      .finally(() => {
        button.disabled = false;
      })
      .catch(showProblem);
  });
}
