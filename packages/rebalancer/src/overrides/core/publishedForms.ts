/**
 * A leader of 1.8 publishes the overrides in a basic form, without the servers of drains. Once a drain has had servers,
 * it also publishes the full form.
 */
import type { Decided } from "./decided.ts"

/** The newer of the two. While the full form is on its way, drains keep their servers. */
export const newerForm = (basic: Decided, full: Decided): Decided => {
  if (full.version >= basic.version) return full
  if (basic.drainedServers !== undefined || full.drainedServers === undefined) return basic
  return { ...basic, drainedServers: full.drainedServers.filter(({ node }) => basic.drained.includes(node)) }
}
