/**
 * `pg`, loaded on demand: a bundler would hoist a static import, and a program for another store would then need the
 * package too.
 */
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect } from "effect"
import type * as Module from "pg"

export type Pg = typeof Module

/** Dies with `OptionInvalid` where the package is not installed. */
export const loadPg: Effect.Effect<Pg> = Effect.promise(async () => {
  // Inside `try`, esbuild leaves an import that it cannot resolve to run time.
  try {
    return await import("pg")
  } catch (cause) {
    if (!(cause instanceof Error && "code" in cause && String(cause.code).endsWith("MODULE_NOT_FOUND"))) throw cause
    const detail = "a store in PostgreSQL needs the package pg; npm install pg installs it"
    throw new OptionInvalid({ of: "store/postgres", option: "store", detail })
  }
})
