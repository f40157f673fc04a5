/**
 * The two forms in which the leader publishes the overrides. Nodes of early releases encode a document again to check
 * its digest, so they refuse one with a key that they don't know. The basic form has no such key; the full form travels
 * in a second document.
 */
import type { Decided, Decision } from "./decided.ts"

/**
 * The overrides without the servers of drains. The record keeps its length, because readers count its entries by the
 * version.
 */
export const basicForm = ({ drained, paused, pins, record, version }: Decided): Decided => ({
  version,
  drained,
  pins,
  paused,
  record: record.map(({ atMillis, decision }) => ({ atMillis, decision: basicDecision(decision) }))
})

const basicDecision = (decision: Decision): Decision => {
  if (decision._tag !== "drain" && decision._tag !== "drainServers") return decision
  const { by, node, reason } = decision
  return {
    _tag: "drain",
    node,
    ...(by === undefined ? {} : { by }),
    ...(reason === undefined ? {} : { reason })
  }
}

/**
 * The newer of the two. The basic form is newer until the full one arrives, and under a leader of an earlier release;
 * drains keep their servers then.
 */
export const newerForm = (basic: Decided, full: Decided): Decided => {
  if (full.version >= basic.version) return full
  if (basic.drainedServers !== undefined || full.drainedServers === undefined) return basic
  return { ...basic, drainedServers: full.drainedServers.filter(({ node }) => basic.drained.includes(node)) }
}
