/** Finds the agents that are refused as members, or run under another id than the others expect. */
import type { Member, Membership, Swim } from "@coterie/membership"
import { Effect } from "effect"

import type { RuntimeConfig } from "../../../config/runtimeConfig.ts"
import { hostOf } from "../../../core/hostOf.ts"
import type { RejectedPeer } from "../../../engines/groups/Observation.ts"
import { AgentEvent } from "../../../runtime/events/AgentEvent.ts"
import type { EventLog } from "../../../runtime/events/EventLog.ts"

/** The sources that reveal rejected peers. */
export interface Witnesses {
  readonly config: RuntimeConfig
  readonly events: EventLog["Service"]
  readonly membership: Membership["Service"]
  readonly swim: Swim["Service"] | undefined
}

/** Refusals are recorded once a minute, so an older refusal has ended. */
const refusalMaxAgeMillis = 90_000
/** Number of recent events that are searched for refusals. */
const eventsScanned = 1000

/** Each comes with its remedy. If this agent is refused itself, it knows of no other. */
export const findRejectedPeers = Effect.fnUntraced(function* ({ config, events, membership, swim }: Witnesses) {
  // Heartbeats admit listed peers only, so only this node can be a member under a wrong name.
  if (swim === undefined) return misnamed(config.membership.peers, yield* livingIn(membership))
  const recent = yield* events.recent({ limit: eventsScanned, maxAgeMillis: refusalMaxAgeMillis })
  const notices = recent.filter(AgentEvent.guards.notice)
  const refusal = notices.findLast(({ notice }) => notice === "JoinFailed")
  const { lastJoin } = yield* swim.health
  const isRefused = lastJoin === "refused" || lastJoin === "name_conflict"
  if (isRefused && refusal !== undefined && (yield* swim.size) === 1)
    return [{ id: membership.self, detail: refusal.reason }]
  const living = yield* livingIn(membership)
  const replaced = misnamed(config.membership.peers, living)
  const refused = notices.flatMap(({ address, member, notice, reason }) =>
    notice !== "PeerRefused" || [...living, ...replaced].some(({ id }) => id === member)
      ? []
      : [{ ...(member === undefined ? {} : { id: member }), detail: withoutPort(reason, address) }]
  )
  return [...refused, ...replaced]
})

const livingIn = ({ members }: Witnesses["membership"]) =>
  Effect.map(members, (all) => all.filter(({ state }) => state === "alive"))

/** A rejected peer connects from a new port each time, which would make each attempt a new problem. */
const withoutPort = (reason: string, address = ""): string => reason.replace(address, hostOf(address) ?? address)

/** Listed peers at whose address an unlisted agent runs. Ids that differ only in case are different ids. */
const misnamed = (
  peers: ReadonlyArray<{ readonly id: string; readonly address?: string }>,
  living: ReadonlyArray<Member>
): ReadonlyArray<RejectedPeer> => {
  const listed = new Set(peers.map(({ id }) => id))
  const alive = new Set(living.map(({ id }) => id))
  const unlisted = living.filter(({ id }) => !listed.has(id))
  return peers.flatMap(({ address, id }) => {
    if (alive.has(id)) return []
    const instead = unlisted.find(
      (member) => member.id.toLowerCase() === id.toLowerCase() || (address !== undefined && member.address === address)
    )
    return instead === undefined
      ? []
      : [
          {
            id,
            instead: instead.id,
            detail: `agent ${instead.id} is running at the address of ${id}: correct node.id there, or membership.peers everywhere`
          }
        ]
  })
}
