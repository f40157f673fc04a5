/** How a user's command asks the agent. */
import { Effect, Layer } from "effect"
import type { HttpApiGroup } from "effect/http-api"

import { ask } from "./askAgent.ts"

/** Loaded on use: a custom agent imports this file for every command, and for `--help`. */
const httpClient = Layer.unwrap(Effect.promise(async () => (await import("./httpClient.ts")).httpClient))

/**
 * Asks the agent that `--endpoint` names, with the caller's token and `--timeout`. A failure ends the command with a
 * sentence and its exit code.
 */
export const askAgent = <
  Group extends HttpApiGroup.Constraint,
  A,
  E extends { readonly _tag: string; readonly message: string }
>(
  routes: Group,
  question: Parameters<typeof ask<Group, A, E>>[1]
) => Effect.provide(ask(routes, question), httpClient)
