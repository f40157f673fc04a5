/** A change of a group's leader also changes its pin, which may be another operator's. */
import { groupPhrase } from "../../src/core/groupPhrase.ts"
import { pinnedReplica } from "../../src/features/drain/core/pins.ts"
import type { OverridesReport } from "../../src/features/drain/responses.ts"
import { nameIn } from "../cluster/placement.ts"
import type { Group } from "../cluster/readings.ts"
import { ask, Failure, failureOf, Note } from "../kit.ts"

/** The replica to which the group is pinned now. The agent's own copy may lag, but needs no leader. */
export const askPin = async (group: string): Promise<string | undefined> => {
  try {
    const { pins } = await ask<OverridesReport>("v1/steering").catch(() => ask<OverridesReport>("v1/steering/local"))
    return pinnedReplica(pins, group)
  } catch (error) {
    // These agents keep no pins.
    if ([403, 404].includes(failureOf(error).status)) return undefined
    throw error
  }
}

/** Fails if the pin is no longer the one that the dialog has shown. */
export const requirePin = async (group: Group, shown: string | undefined): Promise<void> => {
  const now = await askPin(group.group).catch((error: unknown) => {
    throw new Failure(503, `Nothing was changed, because the pin cannot be read: ${failureOf(error).message}`)
  })
  if (now === shown) return
  const what = now === undefined ? "unpinned" : `pinned to node ${nameIn(group, now)}`
  throw new Failure(
    409,
    `Nothing was changed, because ${groupPhrase(group.group, "the leader")} has been ${what} since this dialog opened`
  )
}

interface LostPinProps {
  readonly group: Group
  /** The replicas that have the pin before and after the change. */
  readonly before: string | undefined
  readonly after: string | undefined
}

export const LostPin = ({ after, before, group }: LostPinProps) =>
  before === undefined || before === after ? null : (
    <Note tone="warn">
      The leader is pinned to node {nameIn(group, before)}. This {after === undefined ? "removes" : "replaces"} that
      pin.
    </Note>
  )
