// A program may change or delete a variable while it loads. Each evaluation must find what the first has found.

let first: NodeJS.ProcessEnv | undefined;

/** Keeps the variables of a replica from before its program has run. Only the first call counts. */
export function keepFirstEnvironment(variables: NodeJS.ProcessEnv): void {
  first ??= { ...variables };
}

/** For a process of unit tests, which loads many programs. */
export function forgetFirstEnvironment(): void {
  first = undefined;
}

/** A copy of the kept variables. A test keeps none, and gets the present ones. */
export function firstEnvironment(): NodeJS.ProcessEnv {
  return { ...(first ?? process.env) };
}

/** Undoes what modules have written to `process.env`, which the realm shares with the process. */
export function useEnvironment(variables: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env)) if (!(name in variables)) delete process.env[name];
  Object.assign(process.env, variables);
}
