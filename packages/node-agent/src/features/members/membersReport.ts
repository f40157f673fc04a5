import { Membership, monotonicMillis, Reachability, type Swim } from "@coterie/membership"
import { Duration, Effect } from "effect"

import { asOf } from "../../api/responses.ts"
import { serverLabel } from "../../core/labels.ts"
import { drainingLabel, versionLabel } from "../../peers/memberLabels.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { AgentEvent } from "../../runtime/events/AgentEvent.ts"
import { EventLog } from "../../runtime/events/EventLog.ts"
import type { MembersReport } from "./responses.ts"

export const membersReport = Effect.gen(function* () {
  const membership = yield* Membership
  const reachability = yield* Reachability
  const { election } = yield* AgentElection
  const { swim } = yield* PeerNetwork
  const leader = election === undefined ? undefined : (yield* election.leadership).leader
  const now = yield* monotonicMillis
  const reasons = swim === undefined ? yield* toldReasons(yield* EventLog) : undefined
  const members = yield* Effect.forEach(
    yield* membership.members,
    Effect.fnUntraced(function* ({ address, id, metadata, sinceMillis, state }) {
      const { zone, [versionLabel]: version, [drainingLabel]: draining, [serverLabel]: _server, ...tags } = metadata
      const self = id === membership.self
      const sinceMs = Math.max(0, Math.round(now - sinceMillis))
      const reach = yield* reachability.reach(id)
      const seen = {
        id,
        self,
        state,
        sinceMs,
        leader: id === leader,
        zone,
        address,
        tags,
        version,
        reach,
        draining: draining !== undefined
      }
      return {
        ...seen,
        ...(swim === undefined ? { reason: reasons?.get(id) } : yield* swimStanding(swim, id))
      }
    })
  )
  return { schema: "members/v1", node: membership.self, asOf: yield* asOf, members } satisfies MembersReport
})

/** Number of recent events that are searched for each member's last change. */
const eventsScanned = 1000

/** Why each member is in its state, according to the events. */
const toldReasons = ({ recent }: EventLog["Service"]) =>
  Effect.map(
    recent({ limit: eventsScanned }),
    (events) =>
      new Map(
        events.flatMap((event) =>
          AgentEvent.guards.member(event) && event.from !== event.to ? [[event.member, event.reason]] : []
        )
      )
  )

/** What SWIM knows of a member besides. */
const swimStanding = Effect.fnUntraced(function* (swim: Swim["Service"], id: string) {
  const trip = yield* swim.rtt(id)
  const { generation, incarnation, reason, suspicion } = (yield* swim.explain(id)) ?? {}
  return {
    generation,
    incarnation,
    rttMs: trip && Math.round(Duration.toMillis(trip.rtt) * 1000) / 1000,
    reason,
    suspicion: suspicion && {
      by: suspicion.accuser,
      confirmedBy: suspicion.confirmedBy,
      leftMs: Math.round(suspicion.leftMillis)
    }
  }
})
