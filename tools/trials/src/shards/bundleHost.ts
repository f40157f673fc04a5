/** The hosts' program as a bundle. */
import type { Effect, Scope } from "effect"

import { bundleProgram } from "../harness/bundleProgram.ts"

/** Gives the program's path; it is removed when the scope closes. */
export const bundleHost: Effect.Effect<string, never, Scope.Scope> = bundleProgram(new URL("host.ts", import.meta.url))
