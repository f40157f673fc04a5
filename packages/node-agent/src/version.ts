import { Context } from "effect"

// A static import, so that a bundler includes it.
import manifest from "../package.json" with { type: "json" }

/** Coterie's version. Agents compare this one with each other. */
export const version: string = manifest.version

/** The version of the running program. A custom agent may have its own. */
export const ProgramVersion = Context.Reference<string>("@coterie/node-agent/ProgramVersion", {
  defaultValue: () => version
})

/** The name of the running program, which messages and remedies use. */
export const ProgramName = Context.Reference<string>("@coterie/node-agent/ProgramName", {
  defaultValue: () => "coterie"
})
