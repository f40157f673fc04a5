/** Serves requests about primaries. Any agent accepts them, and the agents' leader carries out the failovers. */
import type { Leadership } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { Duration, Effect, Ref, Schedule } from "effect"

import { forwardTo } from "../../../api/forward.ts"
import { jsonAnswer } from "../../../api/jsonAnswer.ts"
import { leaderUnavailable, MutationRefused, NotThere } from "../../../api/problems.ts"
import { hasServer } from "../../../core/labels.ts"
import { memberCalled } from "../../../engines/core/mayLead.ts"
import { polledGroup } from "../../../engines/EngineHealth.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { checkReading } from "../executor.ts"
import { Groups } from "../Groups.ts"
import type { Primaries } from "../Primaries.ts"
import type { GroupTransferReport, PrimariesReport, StepDownReport } from "../responses.ts"
import { asProblem, callersCause, readingFor, type TransferRequest } from "./requests.ts"

/** A handover under Sentinel can take over 30 s, and only its response says what to repair. */
const handoverTimeout = Duration.seconds(55)

/** An election that is under way is no reason to refuse. */
const untilElected = {
  schedule: Schedule.upTo(Schedule.spaced("200 millis"), { duration: "5 seconds" }),
  until: ({ leader }: Leadership) => leader !== undefined
}

const ownPrimaries = Groups.use(({ primaries }) => Ref.get(primaries))

/** Whether this agent or another one has an engine with primaries. */
const hasPrimaries = Effect.gen(function* () {
  if ((yield* ownPrimaries) !== undefined) return true
  return (yield* (yield* Membership).members).some(hasServer)
})

/** Whether the name can only mean a shard. */
export const isShard = Effect.fnUntraced(function* (name: string) {
  return (yield* hasPrimaries) && (yield* polledGroup(name)) === undefined
})

/** Answers here if this agent leads, or if the agents elect no leader. */
const atLeader = Effect.fnUntraced(function* <E>(
  answer: (primaries: Primaries) => Effect.Effect<object, E>,
  status?: 202
) {
  const { self } = yield* Membership
  const { election } = yield* AgentElection
  const leader = election === undefined ? self : (yield* Effect.repeat(election.leadership, untilElected)).leader
  if (leader === undefined) return yield* leaderUnavailable({ detail: "the agents have no leader" })
  if (leader !== self) return yield* forwardTo(leader, handoverTimeout)
  const primaries = yield* ownPrimaries
  if (primaries === undefined)
    return yield* new NotThere({
      detail: `${self} leads the agents but does not manage this engine; coterie leader --transfer NODE chooses an agent that does`
    })
  return jsonAnswer(yield* answer(primaries), status)
})

/** Fails a shard over to one of its replicas. */
export const promote = Effect.fnUntraced(function* (wanted: TransferRequest) {
  if (wanted.stay === true)
    return yield* new MutationRefused({
      detail:
        "a primary cannot be pinned; move it with coterie leader GROUP --transfer NODE, and run coterie pause to keep the agents from moving it"
    })
  yield* refuseUnchecked(wanted)
  const head = { schema: "group-transfer/v1", node: (yield* Membership).self } as const
  const cause = yield* callersCause
  return yield* atLeader(
    (primaries) =>
      Effect.map(primaries.promote(wanted, cause), (ended): GroupTransferReport => ({ ...head, ...ended })),
    202
  )
})

/** An unfit replica is left to the agents' leader, which waits for the servers to settle. */
const refuseUnchecked = Effect.fnUntraced(function* (wanted: TransferRequest) {
  const { acceptUnchecked, to } = wanted
  if (acceptUnchecked === true) return
  // A shard has many names, but a server is in only one shard.
  const read = Effect.map(yield* readingFor(wanted), (engines) =>
    engines
      .flatMap(({ reading }) => {
        const server = memberCalled(reading, to)
        return reading.groups
          .filter(({ copies, rule }) => rule === "promotion" && copies.some(({ member }) => member === server))
          .map((group) => ({ reading, group }))
      })
      .at(0)
  )
  yield* checkReading({ group: wanted.group, to, read }).pipe(
    Effect.catch((refused) => (refused.reason === "unchecked" ? Effect.fail(asProblem(refused)) : Effect.void))
  )
})

/** Fails a member's shard over, if it is a primary. */
export const stepDown = Effect.fnUntraced(function* (wanted: Parameters<Primaries["stepDown"]>[0]) {
  const none: StepDownReport = { schema: "step-down/v1", node: (yield* Membership).self, moved: [] }
  if (!(yield* hasPrimaries)) return jsonAnswer(none)
  const cause = yield* callersCause
  return yield* atLeader((primaries) =>
    Effect.map(primaries.stepDown(wanted, cause), (ended) => ({ ...none, ...ended }))
  )
})

/** Why primaries are where they are. Without an engine that has any, the report has no groups. */
export const explainPrimaries = Effect.fnUntraced(function* (group: string | undefined) {
  const own = yield* ownPrimaries
  if (own !== undefined) return jsonAnswer(yield* own.explain(group))
  if (yield* hasPrimaries) return yield* atLeader((primaries) => primaries.explain(group))
  const node = (yield* Membership).self
  return jsonAnswer({
    schema: "primaries/v1",
    node,
    mode: "off",
    wanted: [],
    groups: []
  } satisfies PrimariesReport)
})

/** Who leads the shard of this name; undefined if it is no shard that this agent can read. */
export const primaryReport = Effect.fnUntraced(function* (group: string) {
  const own = yield* ownPrimaries
  return own !== undefined && (yield* isShard(group)) ? yield* own.leaderOf(group) : undefined
})
