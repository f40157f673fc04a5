/** The configuration of the running agent. */
import { Context } from "effect"

import type { RuntimeConfig } from "./runtimeConfig.ts"

/** The runtime's keys as they were at the start. A feature gets its own keys as the argument of its `layer`. */
export class CurrentConfig extends Context.Service<CurrentConfig, RuntimeConfig>()(
  "@coterie/node-agent/runtime/CurrentConfig"
) {}
