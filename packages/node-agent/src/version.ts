import { createRequire } from "node:module"

import { Context, Schema } from "effect"

/** Coterie's version. Agents compare this one with each other. */
export const version: string = Schema.decodeUnknownSync(Schema.Struct({ version: Schema.String }))(
  createRequire(import.meta.url)("@coterie/node-agent/package.json")
).version

/** The version of the running program. A custom agent may have its own. */
export const ProgramVersion = Context.Reference<string>("@coterie/node-agent/ProgramVersion", {
  defaultValue: () => version
})
